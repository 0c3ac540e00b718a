"""A DNS server whose records can change."""

from __future__ import annotations

import signal
from collections.abc import Iterable
from pathlib import Path

from support.waiting import until

from .features import require
from .namespace import Namespace


class NameServer:
    """Runs dnsmasq until its namespace ends. `options` are dnsmasq's, without the two dashes.

    Its records and its log are in the files STEM.hosts and STEM.dnsmasq.
    """

    def __init__(self, namespace: Namespace, address: str, stem: Path, *options: str) -> None:
        require("dnsmasq")
        self._records, log = Path(f"{stem}.hosts"), Path(f"{stem}.dnsmasq")
        self._records.write_text("")
        log.write_text("")
        # With an empty group, dnsmasq does not call setgroups, which a user namespace forbids.
        common = "keep-in-foreground conf-file=/dev/null no-resolv no-hosts pid-file user=root"
        common += f" group= log-facility=- bind-interfaces listen-address={address}"
        words = [*common.split(), f"addn-hosts={self._records}", *options]
        self._server = namespace.start(["dnsmasq", *(f"--{word}" for word in words)], stderr=log)

        def has_started() -> bool:
            self._server.check_running()
            return "started" in self._server.log()

        until("the DNS server has started", has_started)

    def publish(self, records: Iterable[tuple[str, str]]) -> None:
        """Replaces all records. Each is an IP address and a name."""
        new = self._records.with_suffix(".new")
        new.write_text("".join(f"{address} {name}\n" for address, name in records))
        new.replace(self._records)
        self._server.check_running()
        self._server.send_signal(signal.SIGHUP)
