"""A service in FastAPI, Go and Node.js on three hosts, through rollouts and incidents.

The replicas in services/ use only `join`, `register_service` and `schedule`, and no setting but the
secret, the seeds and the shared-values file. ROLLOUTS and OUTAGE_SECONDS lengthen two tests.
"""

import json
import os
import random
import subprocess
import sys
import time
from typing import NamedTuple

import checkout
import pytest
from lab import Network
from support.checkout import RELEASE, ROOT
from support.waiting import LIMIT_SECONDS, until, until_equal

PROGRAMS = ROOT / "tests" / "deployments" / "services"
ROLLOUTS = int(os.environ.get("ROLLOUTS", "2"))
OUTAGE_SECONDS = int(os.environ.get("OUTAGE_SECONDS", "25"))
SERVERS, CLIENT = [1, 2, 3], 4
INTERVAL = 10

pytestmark = pytest.mark.slow


class Event(NamedTuple):
    kind: str
    slot: int
    term: int
    host: int
    pid: int


@pytest.fixture(scope="module")
def go_replica(tmp_path_factory):
    program = tmp_path_factory.mktemp("go") / "replica"
    build = [ROOT / "bindings/go/repo-go", "build", "-C", PROGRAMS / "go", "-o", program, "."]
    subprocess.run(build, check=True)
    return program


def uvicorn(folder, workers):
    command = [ROOT / "build/venv-servers/bin/uvicorn", "--app-dir", folder, "app:app"]
    # Otherwise uvicorn replaces a worker that starts slowly on a busy machine.
    options = "--host 0.0.0.0 --log-level warning --timeout-worker-healthcheck 600"
    return [*command, f"--workers={workers}", *options.split()]


class Shop:
    workers = 4

    def __init__(self, network, folder, servers):
        self.network, self.folder = network, folder
        self.commands = {**servers, CLIENT: [sys.executable, PROGRAMS / "client.py"]}
        self.client, self.schedule = None, f"{INTERVAL}s"
        (folder / "runs").touch()
        self.set_run_seconds(0.5)

    def environment(self):
        return {
            **os.environ,
            "PYTHONDONTWRITEBYTECODE": "1",
            "SCHEDULE": self.schedule,
            "CLUSTER_GOSSIP_SECRET": "a secret of the test, long enough to be accepted",
            "CLUSTER_GOSSIP_SEEDS": ",".join(map(self.network.address, SERVERS)),
        }

    def start(self, host, command=None, **variables):
        env = {**self.environment(), "CLUSTER_GOSSIP_SHARED_FILE": f"shared-{host}", **variables}
        options = {"cwd": self.folder, "env": env, "start_new_session": True}
        return self.network.start(host, command or self.commands[host], **options)

    def stop(self, *hosts):
        for host in hosts:
            self.network.stop(host)

    def start_all_released(self):
        """Each server runs the current release's FastAPI replica, binding and library."""
        release = checkout.build()
        for host in SERVERS:
            self.start(
                host,
                uvicorn(release.root / PROGRAMS.relative_to(ROOT), workers=1),
                PYTHONPATH=str(release.root / "bindings/python/src"),
                CLUSTER_GOSSIP_LIBRARY=str(release.library),
            )
        self.client = self.start(CLIENT)
        for host in SERVERS:
            self.until_listed(host, is_listed=True)

    def start_all(self):
        for host in SERVERS:
            self.start(host)
        self.client = self.start(CLIENT)
        self.until_healthy()

    def start_under_load(self):
        self.start_all()
        self.ask("share")
        self.ask("load")
        return self.next_event("end")

    def ask(self, command="report"):
        time.sleep(0.1)
        return json.loads(self.client.request(command))

    def until_healthy(self):
        until("all workers are healthy", lambda: self.ask()["healthy"] == self.workers)

    def until_listed(self, host, is_listed):
        has_it = lambda: self.url(host) in self.ask()["endpoints"]
        until_equal(f"whether clients use host {host}", has_it, is_listed)

    def until_reported(self, command, text):
        until(f"`{command}` reports {text}", lambda: text in self.cli(command))

    def url(self, host):
        return f"http://{self.network.address(host)}:8000"

    def cli(self, *words):
        seed = f"{self.network.address(CLIENT)}:4711"
        command = [*self.network.within(CLIENT), RELEASE / "cluster-gossip", "-a", seed, *words]
        env = {**self.environment(), "CLUSTER_GOSSIP_CLUSTER": "shop"}
        options = {"capture_output": True, "text": True, "timeout": LIMIT_SECONDS, "env": env}
        result = subprocess.run(command, check=False, **options)
        return result.stdout + result.stderr

    def set_run_seconds(self, seconds):
        (self.folder / "next-seconds").write_text(str(seconds))
        (self.folder / "next-seconds").replace(self.folder / "seconds")

    def events(self):
        lines = (self.folder / "runs").read_text().splitlines()
        return [Event(kind, *map(int, rest)) for kind, *rest in map(str.split, lines)]

    def next_event(self, kind, seconds=LIMIT_SECONDS):
        count = len(self.events())
        found = lambda: [it for it in self.events()[count:] if it.kind == kind]
        return until(f"the next {kind} of a run", found, seconds)[0]

    def assert_runs_are_whole_and_apart(self):
        events = self.events()
        for start, end in zip(events[::2], events[1::2]):
            assert (start.kind, end) == ("start", start._replace(kind="end")), events

    def assert_all_calls_succeeded(self):
        outcomes = self.ask()["outcomes"]
        print(f"calls: {outcomes}; runs: {len(self.events()) // 2}")
        assert list(outcomes) == ["false"]


@pytest.fixture
def shop(tmp_path, go_replica):
    servers = {
        1: uvicorn(PROGRAMS, workers=2),
        2: [go_replica],
        3: ["node", PROGRAMS / "server.mjs"],
    }
    with Network(4) as network:
        yield Shop(network, tmp_path, servers)


def test_rollouts_refuse_no_call_and_interrupt_no_run(shop):
    seed = int(os.environ.get("SERVICES_SEED", random.randrange(1 << 32)))
    print(f"SERVICES_SEED={seed}")
    draw = random.Random(seed)
    shop.start_under_load()
    for rollout in range(ROLLOUTS):
        shop.set_run_seconds(20 if rollout == 0 else draw.randint(1, 20))
        if rollout == 0:
            shop.next_event("start")
        for host in draw.sample(SERVERS, 3):
            shop.stop(host)
            shop.start(host)
            shop.until_healthy()
    shop.next_event("end")
    shop.assert_all_calls_succeeded()
    shop.assert_runs_are_whole_and_apart()
    slots = [event.slot for event in shop.events() if event.kind == "end"]
    assert slots == sorted(set(slots))


def test_rollout_from_a_release_and_its_cold_start_lose_no_value(shop):
    if reason := checkout.missing_history():
        pytest.skip(reason)
    shop.start_all_released()
    shop.ask("share")
    shop.next_event("end")
    for host in SERVERS:
        shop.stop(host)
        shop.start(host)
        shop.until_listed(host, is_listed=True)
        shop.next_event("end")
    # Not earlier, because the .NET replicas call a route of their peers that FastAPI's lack.
    shop.ask("load")
    shop.next_event("end")
    shop.assert_all_calls_succeeded()

    shop.stop(CLIENT, *SERVERS)
    assert b"schedule:report" in (shop.folder / "shared-1").read_bytes()
    # The flag must come from a file that the release has read.
    (shop.folder / f"shared-{CLIENT}").unlink()
    shop.start_all_released()
    assert shop.ask()["flag"] is False
    shop.next_event("end")
    shop.assert_runs_are_whole_and_apart()


def test_hung_host_leaves_discovery_and_loses_the_schedule(shop):
    leader = shop.start_under_load().host
    for host in sorted(SERVERS, key=lambda host: host != leader):
        began = time.monotonic()
        (shop.folder / f"hang-{host}").touch()
        shop.until_listed(host, is_listed=False)
        print(f"host {host} is out of discovery after {time.monotonic() - began:.1f} s")
        shop.until_reported("check", shop.url(host))
        assert shop.next_event("end", 2 * LIMIT_SECONDS).host != host
        (shop.folder / f"hang-{host}").unlink()
        shop.until_healthy()
    assert not [outcome for outcome in shop.ask()["outcomes"] if "died" in outcome]


def test_database_outage_keeps_the_endpoints_and_is_made_up_once(shop):
    last = shop.start_under_load()
    (shop.folder / "down").touch()
    until("all checks fail", lambda: shop.ask()["healthy"] == 0)
    assert shop.ask()["endpoints"] == [shop.url(host) for host in SERVERS]
    shop.until_reported("schedules", "the database is down")
    time.sleep(max(0, last.slot / 1000 + OUTAGE_SECONDS - time.time()))
    print(shop.cli("check"))
    (shop.folder / "down").unlink()
    made_up, following = shop.next_event("end"), shop.next_event("end")
    assert made_up.slot >= last.slot + (OUTAGE_SECONDS // INTERVAL) * INTERVAL * 1000
    assert following.slot > made_up.slot
    shop.until_healthy()
    shop.assert_all_calls_succeeded()


def test_slot_runs_again_after_its_leader_is_killed(shop):
    shop.start_under_load()
    shop.set_run_seconds(3)
    killed = shop.next_event("start")
    shop.network.processes.pop(killed.host)[0].close()
    repeated = shop.next_event("end")
    assert repeated.slot >= killed.slot and repeated.term > killed.term


def test_nightly_slot_runs_after_all_hosts_were_down(shop):
    due = int(time.time()) + LIMIT_SECONDS
    shop.schedule = time.strftime("%S %M %H * * *", time.gmtime(due))
    shop.start_all()
    until("the schedule has a record", lambda: shop.ask()["record"])
    shop.stop(CLIENT, *SERVERS)
    assert shop.events() == []
    time.sleep(max(0, due + 1 - time.time()))
    shop.start_all()
    until("the run has ended", lambda: len(shop.events()) == 2)
    assert {event.slot for event in shop.events()} == {due * 1000}
