"""The Socket.IO benchmark. The adapter's own features are tested in bindings/node/tests."""

import os
import subprocess
from pathlib import Path

from adapters import ROOT


def test_benchmark_prints_every_row() -> None:
    library = Path(os.environ["CLUSTER_GOSSIP_LIBRARY"]).parent
    options = ["--workers=3", "--messages=20", "--rounds=1", f"--library={library}"]
    table = subprocess.check_output([ROOT / "benches/servers/socketio_adapters.py", *options])
    assert table.count(b") |\n") == 4
