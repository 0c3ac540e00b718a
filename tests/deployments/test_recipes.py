"""The service of examples/deploy, and the pages that show its recipes.

test_recipe_schemas.py validates the recipes, and netns/recipes.py plays them.
"""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

from support.checkout import ROOT
from support.ports import free_ports, until_readiness
from support.waiting import LIMIT_SECONDS, until

# support.checkout puts the binding on the path.
# isort: split
import cluster_gossip

DEPLOY = ROOT / "examples" / "deploy"
SERVICE = [sys.executable, DEPLOY / "shop.py"]
PATHS = [*sorted((ROOT / "docs").rglob("*.md")), ROOT / "bindings" / "python" / "servers.md"]
PAGES = "".join(path.read_text(encoding="utf-8") for path in PATHS)
# A fenced block such as ```yaml from=compose.yaml shows that file, or whole lines of it.
SHOWN = re.findall(r"^```\w+ from=(\S+)\n(.*?)^```$", PAGES, re.MULTILINE | re.DOTALL)


def recipe(name: str) -> str:
    return (DEPLOY / name).read_text(encoding="utf-8")


def test_pages_show_the_text_of_the_recipes() -> None:
    assert SHOWN
    assert [name for name, text in SHOWN if f"\n{text}" not in f"\n{recipe(name)}"] == []


def test_pages_link_each_recipe() -> None:
    files = [*DEPLOY.glob("kubernetes/*"), *DEPLOY.glob("shop.*"), *DEPLOY.glob("compose.*")]
    files += (ROOT / "examples" / "servers").glob("*.py")
    assert [file.name for file in files if f"../{file.relative_to(ROOT)})" not in PAGES] == []


def test_mesh_adds_only_annotations_to_the_deployment() -> None:
    annotations = r"(?m)^ +#.*\n +annotations:\n( {8}.*\n)+"
    without = re.sub(annotations, "", recipe("kubernetes/mesh.yaml"))
    assert without == recipe("kubernetes/deployment.yaml")


def test_service_is_ready_with_its_cluster_and_leaves_on_sigterm(tmp_path: Path) -> None:
    (tmp_path / "keys").write_text(cluster_gossip.new_key())
    port = free_ports()
    seed = f"127.0.0.1:{port + 1}"
    sealed = {"cluster": "shop", "seal": "require", "keys_file": str(tmp_path / "keys")}
    settings = {**sealed, "id": "service", "bind": "127.0.0.1:0", "seeds": seed}
    variables = {f"CLUSTER_GOSSIP_{name.upper()}": value for name, value in settings.items()}
    environment = {**os.environ, **variables, "HTTP_PORT": str(port)}
    with subprocess.Popen(SERVICE, env=environment) as service:
        try:
            until_readiness(port, 503)
            with cluster_gossip.Node(bind=seed, **sealed) as node:
                until_readiness(port, 200)
                service.terminate()
                assert service.wait(LIMIT_SECONDS) == 0
                until("the service is gone", lambda: len(node.members()) == 1)
                statuses = {one.id: one.status for one in node.members(departed=True)}
                assert statuses["service"] == cluster_gossip.MemberStatus.LEFT
        finally:
            service.kill()


def test_service_names_a_wrong_setting() -> None:
    environment = {**os.environ, "CLUSTER_GOSSIP_SEELS": "require"}
    done = subprocess.run(
        SERVICE, env=environment, capture_output=True, text=True, timeout=LIMIT_SECONDS, check=False
    )
    assert done.returncode == 1
    assert "CLUSTER_GOSSIP_SEELS" in done.stderr and "Traceback" not in done.stderr
