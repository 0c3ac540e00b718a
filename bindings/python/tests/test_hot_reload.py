"""A node under a development server, which watches files and reloads code."""

from __future__ import annotations

import socket
import time
from pathlib import Path

import pytest
from cluster_gossip import Node, errors


@pytest.mark.parametrize("setting", ["shared_file", "state_file"])
def test_restart_without_a_change_touches_no_file(tmp_path: Path, setting: str) -> None:
    def run_service() -> dict[Path, list[int]]:
        with Node(bind="127.0.0.1:0", **{setting: tmp_path / "file"}) as node:
            node.wait_synced(60)
            node.share_default("flag", True)
        paths = [tmp_path, *tmp_path.iterdir()]
        return {path: [path.stat().st_mtime_ns, path.stat().st_ctime_ns] for path in paths}

    first = run_service()
    assert tmp_path / "file" in first
    time.sleep(0.02)  # File times advance only with the kernel's tick.
    assert run_service() == first


def test_bind_error_says_whether_this_process_has_a_node_on_the_port() -> None:
    with Node(bind="127.0.0.1:0") as leaked:
        address = leaked.address
        with pytest.raises(errors.BindError, match="this process itself holds the port"):
            Node(bind=address)
    with socket.socket(type=socket.SOCK_DGRAM) as other:
        other.bind(("127.0.0.1", int(address.rpartition(":")[2])))
        with pytest.raises(errors.BindError) as refused:
            Node(bind=address)
    assert "itself" not in str(refused.value)
