"""Network behavior of other systems, imitated on Linux. Needs the private network of run.sh."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
import test_cli
from cluster_gossip import Node

from target import CLI, PATIENCE, PYTHON, command, running

pytestmark = pytest.mark.skipif("TEST_NAMESPACE" not in os.environ, reason="use run.sh")
AGENT = command(CLI, "-c", "shop", "-a", "lan+4710", "-o", "bind=:0", "-o", "seal=off", "agent")

# As on macOS, a dual-stack socket refuses to select an IPv4 multicast interface.
MACOS_SOCKETS = """
#include <errno.h>
#include <netinet/in.h>
#include <sys/syscall.h>
#include <unistd.h>
int setsockopt(int fd, int level, int name, const void *value, socklen_t size) {
    if (level == IPPROTO_IP && name == IP_MULTICAST_IF) { errno = EINVAL; return -1; }
    return syscall(SYS_setsockopt, fd, level, name, value, size);
}
"""


def ip(*lines: str) -> None:
    subprocess.run(["ip", "-batch", "-"], input="\n".join(lines), text=True, check=True)


def add_interface(name: str, *addresses: str) -> None:
    ip(
        f"link add {name} group 7 type veth peer name {name}-far",
        *(
            f"link set {end} {what}"
            for what in ("addrgenmode none", "up")
            for end in (name, f"{name}-far")
        ),
        *(f"addr add {one} dev {name} {'nodad' * (':' in one)}" for one in addresses),
    )


@pytest.fixture
def interfaces() -> Iterator[None]:
    yield
    ip("link delete group 7", "addr flush dev lo scope link")


def test_ipv6_only_default_of_windows() -> None:
    setting = Path("/proc/sys/net/ipv6/bindv6only")
    setting.write_text("1")
    try:
        with Node(cluster="shop", bind="127.0.0.1:0") as node:
            test_cli.test_dual_stack_node_connects_to_ipv4_members(node)
    finally:
        setting.write_text("0")


@pytest.mark.usefixtures("interfaces")
def test_lan_behind_many_container_bridges() -> None:
    for number in range(30):
        add_interface(f"br{number}", f"172.18.{number}.1/24")
    add_interface("eth0", "192.168.1.5/24")
    settings = {"cluster": "shop", "seeds": "lan+4710", "bind": "192.168.1.5:0", "seal": "off"}
    with running(AGENT), Node(**settings) as node:
        node.wait_for_members(2, PATIENCE)


@pytest.mark.usefixtures("interfaces")
@pytest.mark.parametrize("version", ["ipv4", "ipv6"])
def test_lan_between_macs(version: str, tmp_path: Path) -> None:
    shim = str(tmp_path / "macos.so")
    compiler = ["cc", "-shared", "-fPIC", "-xc", "-", "-o", shim]
    subprocess.run(compiler, input=MACOS_SOCKETS, text=True, check=True)
    add_interface("anpi0", "fe80::4/64")
    add_interface("en0", "192.168.1.5/24")
    # Each case leaves beacons only one way to travel.
    way = "route add default dev en0" if version == "ipv4" else "addr add fe80::5/64 dev en0 nodad"
    ip("addr add fe80::1/64 dev lo", way)
    program = (
        "from cluster_gossip import Node\n"
        "Node(cluster='shop', seeds='lan+4710', seal='off').wait_for_members(2)"
    )
    with (
        running(AGENT, LD_PRELOAD=shim),
        running(command(PYTHON, "-c", program), LD_PRELOAD=shim) as member,
    ):
        assert member.wait(PATIENCE) == 0
