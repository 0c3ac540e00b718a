"""The library under the seccomp filters of a hardened systemd unit."""

import os
import platform
import subprocess
import sys
import tempfile

import pytest
from support.checkout import BINDING

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(platform.machine() != "x86_64", reason="the filters are for x86-64"),
]

SECCOMP = """
import ctypes, os, struct, cluster_gossip
LOAD, EQUALS, RETURN, ALLOW, KILL, ERRNO = 0x20, 0x15, 0x06, 0x7FFF0000, 0x80000000, 0x50000
def install(*rules):
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *rule) for rule in rules))
    program = struct.pack("HP", len(rules), ctypes.addressof(code))
    libc = ctypes.CDLL(None)
    assert libc.prctl(38, 1, 0, 0, 0) == 0 and libc.prctl(22, 2, program, 0, 0) == 0
cluster_gossip.load()
"""


def run(script, folder):
    env = os.environ | {"PYTHONPATH": BINDING}
    command = [sys.executable, "-c", SECCOMP + script]
    return subprocess.check_output(command, cwd=folder, env=env, text=True)


@pytest.mark.parametrize("bind", ["127.0.0.0/8:0", "lo"])
def test_error_names_netlink_if_the_addresses_cannot_be_listed(tmp_path, bind):
    script = f"""
SOCKET, NETLINK, UNSUPPORTED = 41, 16, 97
install((LOAD, 0, 0, 0), (EQUALS, 0, 3, SOCKET), (LOAD, 0, 0, 16), (EQUALS, 0, 1, NETLINK),
        (RETURN, 0, 0, ERRNO | UNSUPPORTED), (RETURN, 0, 0, ALLOW))
try:
    cluster_gossip.Node(bind={bind!r})
except cluster_gossip.GossipError as error:
    print(error)
"""
    assert "AF_NETLINK" in run(script, tmp_path)


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give a file to another group")
def test_save_does_not_attempt_a_forbidden_chown():
    script = """
def save(value):
    with cluster_gossip.Node(bind="127.0.0.1:0", shared_file="shared") as node:
        node.wait_synced()
        print(node.shared_value("flag"))
        node.share("flag", value)
        node.wait_saved()

USER, OTHER_GROUP, FCHOWN = 1234, 5678, 93
save(1)
for name in [".", *os.listdir()]:
    os.chown(name, USER, OTHER_GROUP)
os.setgroups([])
os.setgid(USER)
os.setuid(USER)
install((LOAD, 0, 0, 0), (EQUALS, 0, 1, FCHOWN), (RETURN, 0, 0, KILL), (RETURN, 0, 0, ALLOW))
save(2)
save(3)
"""
    # Other users cannot reach pytest's own directories.
    with tempfile.TemporaryDirectory() as folder:
        assert run(script, folder).split() == ["None", "1", "2"]
