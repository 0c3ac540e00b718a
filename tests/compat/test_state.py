"""Shared values through an upgrade from the current release, and through a rollback."""

import time

import pytest
from checkout import TODAY, build, run
from lab import Network
from support.sharer import Sharer
from support.waiting import until

pytestmark = pytest.mark.slow

SECRETS = ["3k9Zq0v7Hh2Lr5Tn8Wc1Yb4Md6Pf0Sg3Ju7Xe9Ai2", "Qm4Tz8Rb1Xv6Nc3Ld9Hs2Wy7Kf0Pg5Je8Ua1Oi4"]
# Enough to keep changes in the log.
VALUES = {f"key/{number}": number for number in range(200)}


class Hosts:
    """One member on each of three hosts."""

    def __init__(self, network, folder, **settings):
        self.network, self.folder, self.members = network, folder, {}
        seeds = ",".join(map(network.address, network.hosts))
        self.settings = {"seeds": seeds, "secret": SECRETS[0], **settings}

    def start(self, host, version):
        settings = {**self.settings, "library": str(version.library)}
        if self.folder:
            settings["shared_file"] = str(self.folder / f"shared-{host}")
        variables = {"PYTHONPATH": str(version.root / "bindings/python/src")}
        return self.network.adopt(host, Sharer(self.network.within(host), variables, **settings))

    def restart_all(self, version):
        for member in self.members.values():
            member.kill()
        started = {host: self.start(host, version) for host in self.network.hosts}
        self.members = {host: member.joined() for host, member in started.items()}

    def roll_out(self, version, overlaps=False):
        """With `overlaps`, each host reloads: its new worker starts before the old one stops."""
        for host, former in self.members.items():
            if not overlaps:
                former.finish()
            self.members[host] = self.start(host, version).joined()
            former.finish()

    def ask(self, code):
        return next(iter(self.members.values())).ask(code)

    def wait_for(self, expected):
        for member in self.members.values():
            until("the values", lambda member=member: member.ask("values()") == expected)


@pytest.mark.usefixtures("history")
@pytest.mark.parametrize("overlaps", [False, True], ids=["restart", "reload"])
@pytest.mark.parametrize("has_file", [False, True], ids=["state_dir", "shared_file"])
def test_values_survive_an_upgrade_a_rotation_and_a_full_restart(tmp_path, has_file, overlaps):
    with Network(3) as network:
        hosts = Hosts(network, tmp_path if has_file else None)
        hosts.restart_all(build())
        hosts.ask(f"[node.share(*item) for item in {VALUES}.items()]")
        hosts.roll_out(TODAY, overlaps)
        hosts.ask("node.share('new', 1)")
        old, new = (
            run(TODAY.command, "keygen", "--from-secret", "-o", f"secret={secret}").strip()
            for secret in SECRETS
        )
        for secret, keys in [(SECRETS[0], new), (SECRETS[1], old), (SECRETS[1], "")]:
            hosts.settings.update(secret=secret, keys=keys)
            hosts.roll_out(TODAY, overlaps)
        hosts.restart_all(TODAY)
        hosts.wait_for({**VALUES, "new": 1})


@pytest.mark.usefixtures("history")
def test_key_that_is_deleted_during_a_rollback_stays_deleted():
    record_seconds = 4
    forgetful = {"departed_record": f"{record_seconds}s", "departed_grace": "1s"}
    with Network(3) as network:
        hosts = Hosts(network, None, suspicion_stalled="1s", **forgetful)
        hosts.restart_all(build())
        hosts.ask("node.share('kept', 1), node.share('deleted', 1)")
        hosts.roll_out(TODAY)
        hosts.roll_out(build())
        hosts.ask("node.unshare('deleted')")
        time.sleep(2 * record_seconds)
        hosts.roll_out(TODAY)
        assert [member.ask("values()") for member in hosts.members.values()] == [{"kept": 1}] * 3
        # Until its first save, a directory is still outdated, and a full restart drops nothing.
        for member in hosts.members.values():
            member.ask("node.wait_saved()")
        hosts.restart_all(TODAY)
        assert [member.ask("values()") for member in hosts.members.values()] == [{"kept": 1}] * 3


@pytest.mark.usefixtures("history")
def test_reload_on_loopback_without_a_secret_keeps_the_values():
    with Network(1) as network:
        hosts = Hosts(network, None)
        hosts.settings = {}
        hosts.restart_all(build())
        hosts.ask("node.share('flag', 1)")
        hosts.roll_out(TODAY, overlaps=True)
        hosts.restart_all(TODAY)
        hosts.wait_for({"flag": 1})
