"""Workers of the current release and of the working tree understand each other's messages."""

from __future__ import annotations

import json
import runpy
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path

import pytest
from adapters import ADAPTERS, APPS, NODE, ROOT
from clients import TIMEOUT
from cluster_gossip import Node
from harness import Service, Worker
from support.waiting import until
from test_delivery import assert_connected, numbers
from test_signalr import NO_WAITS

sys.path.append(str(ROOT / "tests/compat"))
from checkout import LEVELS, TODAY, Checkout, build, missing_history


@pytest.fixture(scope="module", params=LEVELS, ids="defaults={}".format)
def old(request: pytest.FixtureRequest) -> Checkout:
    if reason := missing_history():
        pytest.skip(reason)
    release = build()._replace(level=request.param)
    (release.root / "build").mkdir(exist_ok=True)
    for tool in ("dotnet", "node"):
        with suppress(FileExistsError):
            (release.root / "build" / tool).symlink_to(ROOT / "build" / tool)
    return release


def service_of(
    version: Checkout, command: list[str | Path], like: Service, folder: Path
) -> Service:
    """Returns a service in the cluster of `like` that runs a command with a version's packages."""
    variables = [f"CLUSTER_GOSSIP_LIBRARY={version.library}"]
    variables += [f"PYTHONPATH={version.root}/bindings/python/src"]
    variables += [f"CLUSTER_GOSSIP_{key.upper()}={it}" for key, it in version.settings.items()]
    folder.mkdir()
    service = Service(replace(like.adapter, command=["env", *variables, *command]), folder)
    service.cluster = like.cluster
    return like.enter_context(service)


@pytest.fixture
def released(
    request: pytest.FixtureRequest, old: Checkout, service: Service, tmp_path: Path
) -> Service:
    """The release's own application for the adapter of `service`."""
    name = request.node.callspec.params["service"]
    if name == "signalr":
        # Shards of this suite share the release's directory.
        command = [old.root / "bindings/csharp/build.sh", "signalr"]
        subprocess.run(["flock", old.root / "build", *command], check=True)
    adapters = runpy.run_path(str(old.root / "tests/backplanes/adapters.py"))["ADAPTERS"]
    return service_of(old, adapters[name].command, service, tmp_path / "released")


def test_clients_of_both_versions_hear_each_other(service: Service, released: Service) -> None:
    clients = [each.connect(each.run("serve")) for each in (released, service)]
    assert_connected(*clients)
    for publisher in (released, service):
        publisher.publish("all", 3)
        assert [client.take(3) for client in clients] == [numbers(3)] * 2


@pytest.mark.parametrize("service", ["signalr"], indirect=True)
@pytest.mark.parametrize("first", ["old", "new"])
def test_signalr_commands(service: Service, released: Service, first: str) -> None:
    order = (released, service, service) if first == "old" else (service, released, released)
    workers = [each.run("serve", suspicion_stalled="1h") for each in order]
    servers = json.dumps([{"port": worker.port, "pid": worker.pid} for worker in workers])
    # The release's cases, because its application may lack what newer cases call.
    cases = Path(released.adapter.command[-1]).parents[2] / "tests/backplanes/signalr_cases.mjs"
    subprocess.run([*NODE, cases, servers], check=True, timeout=3 * TIMEOUT)


def drive(name: str, versions: tuple[Checkout, Checkout], mode: str, folder: Path) -> None:
    """Runs an adapter's peer program in `mode` with one version, against a peer of the other."""
    with Service(ADAPTERS[name], folder) as cluster:
        peers = []
        for label, version in zip(("driver", "server"), versions):
            command = {
                "channels": [sys.executable, APPS / "channels_peer.py"],
                "node-socketio": [*NODE, APPS / "socketio_peer.mjs", version.root],
                "python-socketio-threading": [sys.executable, APPS / "socketio_peer.py"],
            }[name]
            peers.append(service_of(version, command, cluster, folder / label))
        line = peers[1].run("serve").read_line()
        assert peers[0].run(mode, line).wait(TIMEOUT) == 0


@pytest.mark.parametrize("name", ["channels", "node-socketio"])
@pytest.mark.parametrize("driver", ["old", "new"])
def test_commands(old: Checkout, name: str, driver: str, tmp_path: Path) -> None:
    drive(name, (old, TODAY) if driver == "old" else (TODAY, old), "drive", tmp_path)


@pytest.mark.parametrize("name", ["node-socketio", "python-socketio-threading"])
@pytest.mark.parametrize("driver", ["old", "new"])
def test_extended_formats(old: Checkout, name: str, driver: str, tmp_path: Path) -> None:
    drive(name, (old, TODAY) if driver == "old" else (TODAY, old), "extended", tmp_path)


@contextmanager
def paused_until_dead(worker: Worker, witness: Node, topic: str) -> Iterator[None]:
    until("both workers listen", lambda: len(witness.listeners(topic)) == 2)
    # A join just before an outage causes a gap, because the other side may have missed it.
    until("the joins have settled", lambda: min(it.status_age for it in witness.members()) > 3)
    worker.pause()
    until("the worker is dead", lambda: len(witness.listeners(topic)) == 1)
    yield
    worker.resume()


@pytest.mark.parametrize("paused", ["old", "new"])
def test_group_changes_survive_an_outage(service: Service, released: Service, paused: str) -> None:
    sending, pausing = (service, released) if paused == "old" else (released, service)
    is_signalr = service.adapter is ADAPTERS["signalr"]
    # Otherwise SignalR's group changes would return only after the outage.
    command = ["serve", *NO_WAITS] if is_signalr else ["serve"]
    near = sending.connect(sending.run(*command, suspicion_stalled="5s"))
    worker = pausing.run(*command, suspicion_stalled="5s")
    far = pausing.connect(worker)
    assert_connected(near, far)
    far.call("join", "room")
    far.call("tellId" if is_signalr else "identify")
    (identity,) = far.take()
    membership = (identity, "room") if is_signalr else ("room", identity)

    witness = Node(cluster=service.cluster, backplane=True, suspicion_stalled="5s")
    with witness, paused_until_dead(worker, witness, service.adapter.topic):
        near.call("say", "room", "member")
        near.call("remove", *membership)
        near.call("say", "room", "secret")
        near.call("add", *membership)
        near.call("say", "room", "member again")
        near.call("say", "all", "end")
    assert far.take_until("end") == ["member", "member again"]
