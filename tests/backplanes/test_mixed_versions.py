"""Workers of a release and of the working tree understand each other's messages."""

from __future__ import annotations

import json
import os
import runpy
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest
from adapters import ADAPTERS, APPS, NODE, ROOT
from clients import TIMEOUT
from harness import Service
from test_delivery import assert_connected, numbers

sys.path.append(str(ROOT / "tests/compat"))
from checkout import TODAY, Checkout, build, missing_history, releases_with


@pytest.fixture(scope="module", params=releases_with("gossip_send"), ids=lambda it: it.name)
def old(request: pytest.FixtureRequest) -> Checkout:
    if reason := missing_history(request.param.name):
        pytest.skip(reason)
    release = build(request.param.name)
    (release.root / "build").mkdir(exist_ok=True)
    for tool in ("dotnet", "node"):
        if not os.path.lexists(release.root / "build" / tool):
            (release.root / "build" / tool).symlink_to(ROOT / "build" / tool)
    return release


def service_of(
    version: Checkout, command: list[str | Path], like: Service, folder: Path
) -> Service:
    """Returns a service in the cluster of `like` that runs a command with a version's packages."""
    variables = [f"CLUSTER_GOSSIP_LIBRARY={version.library}"]
    variables += [f"PYTHONPATH={version.root}/bindings/python/src"]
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
        subprocess.run([old.root / "bindings/csharp/build.sh", "signalr"], check=True)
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
    servers = json.dumps([{"port": worker.port, "pid": worker.process.pid} for worker in workers])
    # The release's cases, because its application may lack what newer cases call.
    cases = Path(released.adapter.command[-1]).parents[2] / "tests/backplanes/signalr_cases.mjs"
    subprocess.run([*NODE, cases, servers], check=True, timeout=3 * TIMEOUT)


@pytest.mark.parametrize("name", ["channels", "node-socketio"])
@pytest.mark.parametrize("driver", ["old", "new"])
def test_commands(old: Checkout, name: str, driver: str, tmp_path: Path) -> None:
    with Service(ADAPTERS[name], tmp_path) as cluster:
        peers = {}
        for label, version in {"old": old, "new": TODAY}.items():
            command = [*NODE, APPS / "socketio_peer.mjs", version.root]
            if name == "channels":
                command = [sys.executable, APPS / "channels_peer.py"]
            peers[label == driver] = service_of(version, command, cluster, tmp_path / label)
        line = peers[False].run("serve").process.stdout.readline().decode().strip()
        assert line, "the serving process has ended"
        assert peers[True].run("drive", line).process.wait(TIMEOUT) == 0
