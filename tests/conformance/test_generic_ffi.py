"""A peer without a binding, whose FFI reads the header, passes the scenario with the C peer."""

import sys

from driver import HERE, Peer, play


def test_cffi():
    """Plays the scenario twice, so that each side reads what the other writes."""
    command = [sys.executable, HERE / "generic_ffi" / "peer_cffi.py"]
    with Peer("cffi", command) as host, Peer("C") as native:
        play(host, native)
        play(native, host)
