"""The test cluster and its pytest fixture."""

import os
import subprocess
import sys

import pytest
from cluster_gossip import BadSettingError
from cluster_gossip.testing import Cluster
from conftest import PACKAGE, PATIENCE, run


def ids(node):
    return [member.id for member in node.members()]


def test_partition_blocks_a_value_until_it_heals():
    with Cluster(3) as cluster:
        a, b, c = cluster
        assert ids(c) == ["node-0", "node-1", "node-2"]
        cluster.partition([a, b])
        a.set("key", 1)
        cluster.wait_until(lambda: b.get("key") and a.metrics()["dropped_test_cut"])
        assert not c.get("key")
        cluster.heal()
        cluster.wait_until(lambda: c.get("key"))
    assert a.closed and b.closed and c.closed


@pytest.mark.slow
def test_nodes_start_and_stop_during_a_partition():
    with Cluster(3) as cluster:
        a, b, c = cluster
        observer = cluster.add(observer=True)
        cluster.partition([a, b, observer], [c])
        late = cluster.add(beside=c, id="late")
        assert (ids(observer), ids(late)) == (["node-0", "node-1"], ["late", "node-2"])
        b.kill()
        cluster.heal()
        cluster.wait_converged()
        assert ids(a) == ["late", "node-0", "node-2"]


def test_mistakes_are_named():
    with Cluster(2) as cluster, Cluster(1) as other:
        a, b = cluster
        for groups, message in [
            ([[a], [a, b]], "two groups"),
            ([[a, b]], "two sides"),
            ([[other[0]]], "not a node of this cluster"),
        ]:
            with pytest.raises(ValueError, match=message):
                cluster.partition(*groups)
        assert a.setting("test_cut") == ""
    with Cluster(1, timeout=0.01) as cluster, pytest.raises(TimeoutError, match="until pigs fly"):
        cluster.wait_until(lambda: False, "pigs fly")
    with pytest.raises(BadSettingError):
        Cluster(1, test_cut="nowhere")


def test_library_and_cluster_need_no_pytest():
    assert run("import cluster_gossip.testing; print('pytest' in sys.modules)") == "False\n"


def test_fixture_closes_the_nodes_of_a_failed_test(tmp_path):
    (tmp_path / "conftest.py").write_text('pytest_plugins = ["cluster_gossip.pytest_plugin"]\n')
    (tmp_path / "test_user.py").write_text(
        "nodes = []\n"
        "def test_fails(gossip_cluster):\n"
        "    nodes.extend(gossip_cluster(2, tags={'role': 'web'}))\n"
        "    raise RuntimeError\n"
        "def test_closed():\n"
        "    assert [node.closed for node in nodes] == [True, True]\n"
    )
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "-W", "error"],
        cwd=tmp_path,
        env={**os.environ, "PYTHONPATH": str(PACKAGE), "PYTHONDONTWRITEBYTECODE": "1"},
        capture_output=True,
        text=True,
        timeout=PATIENCE,
        check=False,
    )
    assert "1 failed, 1 passed" in done.stdout, done.stdout + done.stderr
