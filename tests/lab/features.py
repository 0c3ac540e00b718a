"""Checks for the tools, kernel features and permissions that a test needs."""

from __future__ import annotations

import functools

from .errors import LabError, UnavailableError
from .namespace import Namespace

# A shell command for each feature, which succeeds in a new namespace if the feature is available.
PROBES = {
    "bridge": "ip link add lan type bridge && ip link add eth0 type veth peer name p1",
    "bwrap": "bwrap --version",
    "dnsmasq": "dnsmasq --version",
    "nft": "nft 'table netdev t { chain c { type filter hook ingress device lo priority 0; }; }'",
    # A user namespace has only one user, so it cannot run a program as another user.
    "root": "setpriv --reuid=1000 true",
    "tc": "tc qdisc add dev lo root tbf rate 1mbit burst 8kb latency 1ms",
    "tun": ": <>/dev/net/tun",
}


def require(*features: str) -> None:
    """Raises UnavailableError unless this system has all of these features, which PROBES lists."""
    for feature in features:
        if reason := _why_missing(feature):
            raise UnavailableError(f"the lab needs {feature}: {reason}")


@functools.cache
def _why_missing(feature: str) -> str:
    with Namespace() as trial:
        try:
            trial.run("sh", "-c", PROBES[feature])
        except LabError as error:
            return " ".join(str(error).split())
    return ""
