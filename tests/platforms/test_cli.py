"""The target's CLI in a cluster with a member on the host."""

from __future__ import annotations

import contextlib
import json
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from cluster_gossip import Node
from support.waiting import until

from target import CLI, IS_WINDOWS, PATIENCE, PYTHON, command, native, run, running


@pytest.fixture
def node() -> Iterator[Node]:
    with Node(cluster="shop", id="host", bind="127.0.0.1:0") as opened:
        yield opened


FILES = {
    "app.toml": '[app]\nid = "x"\n[app.gossip]\ncluster = "shop"\nseeds = ["ADDRESS"]\n',
    "app.yaml": "name: &name shop\napp:\n  gossip:\n    cluster: *name\n    seeds: [ADDRESS]\n",
    "app.json": '{"app": {"gossip": {"cluster": "shop", "seeds": ["ADDRESS"]}}}',
    ".env": "PORT=80\nCLUSTER_GOSSIP_CLUSTER=shop\nCLUSTER_GOSSIP_SEEDS=ADDRESS\n",
}


@pytest.mark.parametrize("name", FILES)
def test_members_with_an_application_config(node: Node, tmp_path: Path, name: str) -> None:
    file = tmp_path / name
    file.write_bytes(FILES[name].replace("ADDRESS", node.address).replace("\n", "\r\n").encode())
    section = [] if name == ".env" else ["--section", "app.gossip"]
    members = json.loads(run(CLI, "--load", file, "members", *section, "--json"))
    assert [member["id"] for member in members] == ["host"]


def test_agent_saves_and_restores_its_files(node: Node, tmp_path: Path) -> None:
    shared, state = tmp_path / "shared", tmp_path / "state"
    files = ["-o", f"shared_file={native(shared)}", "-o", f"state_file={native(state)}"]
    run(CLI, "-a", node.address, "share", "color", "turquoise")
    network = ["-a", node.address, "-o", "bind=:0", "-o", "seal=off"]
    with running(command(CLI, "-c", "shop", *network, *files, "agent")):
        until("the value is saved", lambda: shared.exists() and b"turquoise" in shared.read_bytes())
        until("the member is saved", lambda: state.exists() and node.address in state.read_text())
    with Node(cluster="shop", bind="127.0.0.1:0", shared_file=str(shared)) as restored:
        assert "turquoise" in run(CLI, "-a", restored.address, "get", "--shared", "color")


def test_dual_stack_node_connects_to_ipv4_members(node: Node) -> None:
    program = (
        "import cluster_gossip, os, sys, time\n"
        "node = cluster_gossip.Node(cluster='shop', bind=':0', seal='off', seeds=sys.argv[1])\n"
        "node.wait_for_members(2)\n"
        "node.set('large', os.urandom(2_000_000))\n"
        "time.sleep(600)"
    )
    with running(command(PYTHON, "-c", program, node.address)):
        until("it arrives over TCP", lambda: node.metrics()["tcp_received_bytes"] > 1_000_000)


@contextlib.contextmanager
def leading(
    node: Node, mode: str, *options: str
) -> Iterator[tuple[subprocess.Popen[bytes], socket.socket]]:
    """Runs job.py under `lead`. After the block, the job and its child must end."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(PATIENCE)
        job = (PYTHON, Path(__file__).with_name("job.py"), str(server.getsockname()[1]), mode)
        words = command(CLI, "-a", node.address, "lead", "job", *options, "--", *job)
        with running(words) as lead, server.accept()[0] as parent, server.accept()[0] as child:
            until("the host sees the leader", lambda: node.leader("job"))
            yield lead, parent
            for connection in (parent, child):
                connection.settimeout(PATIENCE)
                with contextlib.suppress(ConnectionResetError):
                    assert connection.recv(1) == b""


def test_lead_returns_the_status_and_stops_leftovers(node: Node) -> None:
    with leading(node, "exit") as (lead, parent):
        parent.send(b"x")
        assert lead.wait(PATIENCE) == 7


def test_killed_lead_leaves_no_process(node: Node) -> None:
    with leading(node, "stay") as (lead, _):
        lead.kill()


def test_banned_lead_stops_the_program(node: Node) -> None:
    with leading(node, "stay"):
        node.ban(until("a leader", lambda: node.leader("job")).id)


def test_failed_health_check_stops_the_program(node: Node, tmp_path: Path) -> None:
    flag = tmp_path / "broken"
    check = f'if exist "{native(flag)}" exit 1' if IS_WINDOWS else f'test ! -e "{flag}"'
    with leading(node, "stay", "--once", "--health-cmd", check, "--health-interval=200ms") as (
        lead,
        _,
    ):
        flag.touch()
        assert b"the health check failed" in lead.communicate(timeout=PATIENCE)[1]


@pytest.mark.skipif(sys.platform == "win32", reason="sends Unix signals")
@pytest.mark.parametrize("name", ["SIGSTOP", "SIGINT"])
def test_suspended_or_interrupted_lead_stops_the_program(node: Node, name: str) -> None:
    # Wine turns SIGINT into Ctrl-C.
    with leading(node, "stay", "--stop-timeout=1s") as (lead, _):
        lead.send_signal(signal.Signals[name])


def test_lead_rejects_a_missing_program(node: Node) -> None:
    assert "PATH" in run(CLI, "-a", node.address, "lead", "job", "--", "missing-job", status=2)
