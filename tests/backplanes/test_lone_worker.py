"""A web worker with seeds sends although it has neither a peer nor a client. A job does not."""

from __future__ import annotations

import subprocess
import sys

import pytest
from clients import TIMEOUT

SETTINGS = 'cluster="alone", bind="127.0.0.1:4799", seeds="127.0.0.1:4799"'
DJANGO = f"""
import asyncio
from cluster_gossip import _backplane
from cluster_gossip.channels import GossipChannelLayer

layer = GossipChannelLayer({SETTINGS})
layer.get_node().wait_synced()
_backplane.TIMEOUT = 1
asyncio.run(layer.group_send("all", {{"type": "said"}}))
"""
SOCKETIO = f"""
import socketio
from cluster_gossip.socketio import GossipManager

socketio.Server(async_mode="threading", client_manager=GossipManager({SETTINGS})).emit("said")
"""


def run(program: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-c", program]
    return subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT, check=False)


@pytest.mark.parametrize(
    "program", [f"import django.core.asgi\n{DJANGO}", SOCKETIO], ids=["django", "socketio"]
)
def test_worker_sends_before_its_first_client(program: str) -> None:
    worker = run(program)
    assert worker.returncode == 0, worker.stderr


def test_django_job_fails() -> None:
    job = run(f"import django.core.management\n{DJANGO}")
    assert job.returncode != 0
    assert "found no other member" in job.stderr
