"""Hosts on a private switch, and the faults between them."""

from __future__ import annotations

import contextlib
import signal
from collections import defaultdict
from collections.abc import Collection, Sequence
from pathlib import Path
from typing import Any

from support.waiting import LIMIT_SECONDS

from .features import require
from .namespace import Namespace
from .process import Process
from .wire import Wire

# Drops packets from a host as they enter the switch. With a rule on the host itself, sending would
# fail there.
BLOCK_FROM = """
table netdev block{host} {{
    chain from_host {{
        type filter hook ingress device p{host} priority 0;
        {match} drop
    }}
}}
"""
BLOCK_TO = """
table ip block {{
    chain in {{
        type filter hook input priority 0;
        {match} drop
    }}
}}
"""


class Network(contextlib.ExitStack):
    """Hosts that are numbered from 1. All hosts and processes end with the `with` block.

    Host N has the address SUBNET.N on its interface eth0, which is connected to the port pN of the
    bridge `lan` in the namespace `switch`. With a `wire`, the hosts are connected to the wire
    instead, and the faults of the switch are not available.
    """

    def __init__(
        self,
        hosts: int = 0,
        *,
        subnet: str = "10.0.0",
        wire: Wire | None = None,
        has_ipv6: bool = True,
    ) -> None:
        super().__init__()
        require("bridge")
        self.hosts: list[int] = []
        self.processes: dict[int, list[Process]] = defaultdict(list)
        self.wire = wire
        # If set, this file replaces /etc/resolv.conf for processes that start on a host.
        self.resolv: Path | None = None
        self._subnet, self._has_ipv6 = subnet, has_ipv6
        self._namespaces: dict[int, Namespace] = {}
        self._partitioned: set[int] = set()
        self._blocked_from: set[int] = set()
        self._blocked_to: set[int] = set()
        try:
            self.switch = self.enter_context(Namespace())
            # Without a MAC address of its own, the bridge would borrow one from a changing port.
            self.switch.ip(
                "link add lan address 02:00:00:00:00:fe up type bridge",
                "link add island up type bridge",
            )
            if wire:
                self.enter_context(wire)
            for _ in range(hosts):
                self.add_host()
        except BaseException:
            self.close()
            raise

    def say(self, text: str) -> None:
        """Receives a description of each fault. Override it to write a timeline."""

    # ---- hosts

    def add_host(self, host: int | None = None) -> int:
        """Adds a host with the given or the next number. Returns the number."""
        host = host or max(self.hosts, default=0) + 1
        namespace = self._namespaces[host] = self.enter_context(Namespace(self.switch))
        if not self._has_ipv6 and Path("/proc/sys/net/ipv6").exists():
            # The kernel then sends no packets of its own.
            namespace.sysctl("net.ipv6.conf.default.disable_ipv6", 1)
        if self.wire:
            self.wire.plug(namespace)
        else:
            peer = f"peer name eth0 netns {namespace.pid}"
            self.switch.ip(f"link add p{host} master lan up type veth {peer}")
        namespace.ip(f"addr add {self.address(host)}/24 dev eth0", "link set eth0 up")
        self.hosts.append(host)
        return host

    def namespace(self, host: int) -> Namespace:
        return self._namespaces[host]

    def address(self, host: int) -> str:
        return f"{self._subnet}.{host}"

    def others(self, hosts: Collection[int]) -> list[int]:
        return [host for host in self.hosts if host not in hosts]

    def within(self, host: int) -> list[str]:
        """The start of a command line that runs on a host."""
        mount = ["sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"', str(self.resolv)]
        return [*self.namespace(host).prefix, *(mount if self.resolv else [])]

    def start(self, host: int, command: Sequence[str | Path], **options: Any) -> Process:
        """Starts a process on a host. It takes the options of `Process`."""
        options.setdefault("name", f"{Path(command[0]).name} on host {host}")
        return self.adopt(host, Process([*self.within(host), *command], **options))

    def adopt(self, host: int, process: Process) -> Process:
        """Takes over a process that was started `within` a host, such as a subclass of Process."""
        self.processes[host].append(self.enter_context(process))
        return process

    # ---- faults of a host

    def pause(self, host: int) -> None:
        self.say(f"host {host} is paused")
        for process in self.processes[host]:
            if process.poll() is None:
                process.pause()

    def resume(self, host: int) -> None:
        self.say(f"host {host} resumes")
        for process in self.processes[host]:
            process.resume()

    def stop(self, host: int, number: int = signal.SIGTERM) -> None:
        """Sends a signal to all processes of a host, and waits until they have ended."""
        self.say(f"the processes of host {host} get signal {number}")
        processes = self.processes.pop(host, [])
        for process in processes:
            process.send_signal(number)
        for process in processes:
            process.wait(LIMIT_SECONDS)
            process.close()

    def power_off(self, host: int) -> None:
        """Kills all processes of a host. The other hosts get no leave message and no TCP reset."""
        self.pause(host)
        self.disconnect(host)
        self.stop(host, signal.SIGKILL)

    def move(self, host: int, address: str) -> None:
        """Replaces the original address of a host."""
        self.say(f"host {host} gets the address {address}")
        self.namespace(host).ip(
            f"addr del {self.address(host)}/24 dev eth0", f"addr add {address}/24 dev eth0"
        )

    # ---- faults of the switch

    def unplug(self, *hosts: int) -> None:
        """Pulls the cables of these hosts, which see their link go down."""
        self.say(f"hosts {list(hosts)} are unplugged")
        self.switch.ip(*(f"link set p{host} down" for host in hosts))

    def plug(self, host: int) -> None:
        self.say(f"host {host} is plugged in")
        self.switch.ip(f"link set p{host} up")

    def disconnect(self, host: int) -> None:
        """Drops all packets of a host at the switch, so the host still sees a working link."""
        self.say(f"host {host} is disconnected")
        self.switch.ip(f"link set p{host} nomaster")

    def reconnect(self, host: int) -> None:
        self.say(f"host {host} is reconnected")
        self.switch.ip(f"link set p{host} master lan")

    def partition(self, side: Collection[int]) -> None:
        """Lets these hosts reach only each other, even by ARP. Replaces an earlier partition."""
        self.say(f"hosts {list(side)} are partitioned from the others")
        self._move_to_island(set(side))

    def _move_to_island(self, side: set[int]) -> None:
        moved, self._partitioned = sorted(side ^ self._partitioned), side
        if moved:
            self.switch.ip(
                *(f"link set p{n} master {'island' if n in side else 'lan'}" for n in moved)
            )

    # ---- firewalls, which need the feature "nft"

    def block(self, senders: Collection[int], receivers: Collection[int]) -> None:
        """Drops the IPv4 packets from some hosts to others. The opposite direction still works."""
        self._block_at_switch(dict.fromkeys(senders, self._destinations(receivers)))

    def cut(self, side: Collection[int]) -> None:
        """Drops the IPv4 packets between these hosts and the others, all from the same moment."""
        others = self.others(side)
        outward = dict.fromkeys(side, self._destinations(others))
        self._block_at_switch({**outward, **dict.fromkeys(others, self._destinations(side))})

    def block_from(self, host: int, match: str) -> None:
        """Drops the packets from a host that match an nftables expression."""
        self._block_at_switch({host: match})

    def block_to(self, host: int, match: str) -> None:
        """Drops the packets to a host that match an nftables expression."""
        self.say(f"packets to host {host} are dropped: {match}")
        self.namespace(host).nft(BLOCK_TO.format(match=match))
        self._blocked_to.add(host)

    def unblock(self, *hosts: int) -> None:
        """Removes the rules that drop packets from these hosts, and those of `block_to`."""
        self.say(f"nothing is blocked at hosts {list(hosts)}")
        if senders := self._blocked_from.intersection(hosts):
            self.switch.nft("\n".join(f"delete table netdev block{host}" for host in senders))
        for host in self._blocked_to.intersection(hosts):
            self.namespace(host).nft("delete table ip block")
        self._blocked_from -= set(hosts)
        self._blocked_to -= set(hosts)

    def heal(self) -> None:
        """Ends the partition, and removes all firewall rules that this class has added."""
        self.say("the network heals")
        self._move_to_island(set())
        self.unblock(*self.hosts)

    def _destinations(self, hosts: Collection[int]) -> str:
        return f"ip daddr {{ {', '.join(map(self.address, hosts))} }}"

    def _block_at_switch(self, matches: dict[int, str]) -> None:
        for host, match in matches.items():
            self.say(f"packets from host {host} are dropped: {match}")
        self.switch.nft("".join(BLOCK_FROM.format(host=n, match=it) for n, it in matches.items()))
        self._blocked_from.update(matches)
