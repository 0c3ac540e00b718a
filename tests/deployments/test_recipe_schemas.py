"""The tools of each platform accept the recipes of examples/deploy, and refuse broken copies.

`tools/setup.sh test-all` installs the tools. None of them needs a network or a server.
"""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest
from support.checkout import ROOT

DEPLOY = ROOT / "examples" / "deploy"
KUBERNETES = [f"{ROOT}/build/venv-recipes/bin/kubernetes-validate", "--strict"]
# The oldest version that docs/operations.md names, and the newest that the tool knows.
VERSIONS = ["1.25", "1.37"]
MANIFESTS = sorted(path.name for path in (DEPLOY / "kubernetes").iterdir())
pytestmark = pytest.mark.slow


def complaints(path: Path, version: str = VERSIONS[-1]) -> str:
    """What the tool for this file objects to."""
    if path.suffix == ".service":
        command = ["systemd-analyze", "verify", "--man=no", "--recursive-errors=no", path]
    elif path.name == "compose.yaml":
        command = [ROOT / "build/compose/bin/docker-compose", "--file", path, "config", "--quiet"]
    else:
        command = [*KUBERNETES, "--kubernetes-version", version, path]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    # The tools only warn of an unknown option or kind, and end with status 0.
    lines = (done.stdout + done.stderr).splitlines()
    found = "\n".join(line for line in lines if " passed for resource " not in line)
    return found or (f"status {done.returncode}" if done.returncode else "")


@pytest.mark.parametrize("version", VERSIONS)
@pytest.mark.parametrize("name", MANIFESTS)
def test_manifest_fits_the_schema(name: str, version: str) -> None:
    assert not complaints(DEPLOY / "kubernetes" / name, version)


@pytest.mark.parametrize("name", ["compose.yaml", "shop.service"])
def test_tool_accepts_recipe(name: str) -> None:
    assert not complaints(DEPLOY / name)


@pytest.mark.parametrize(
    "name, right, wrong, named",
    [
        ("kubernetes/network.yaml", "publishNotReadyAddresses", "publishAll", "publishAll"),
        ("kubernetes/network.yaml", "kind: NetworkPolicy", "kind: Firewall", "Firewall"),
        ("kubernetes/deployment.yaml", "replicas: 3", "replicas: three", "three"),
        ("kubernetes/statefulset.yaml", "mountPath: /var", "path: /var", "mountPath"),
        ("kubernetes/mesh.yaml", 'Ports: "4711"', "Ports: 4711", "4711"),
        ("compose.yaml", "stop_grace_period", "stop_grace", "stop_grace"),
        ("compose.yaml", "secrets: [secret]", "secrets: [locks]", "locks"),
        ("shop.service", "StateDirectory", "StateFolder", "StateFolder"),
        ("shop.service", "ExecStart=python3", "ExecStart=absent", "absent"),
    ],
)
def test_tool_refuses_broken_recipe(
    tmp_path: Path, name: str, right: str, wrong: str, named: str
) -> None:
    text, copy = (DEPLOY / name).read_text(encoding="utf-8"), tmp_path / Path(name).name
    assert right in text
    copy.write_text(text.replace(right, wrong), encoding="utf-8")
    assert named in complaints(copy)


def test_unit_can_be_enabled(tmp_path: Path) -> None:
    units = tmp_path / "etc/systemd/system"
    units.mkdir(parents=True)
    (units / "shop.service").write_bytes((DEPLOY / "shop.service").read_bytes())
    subprocess.run(["systemctl", f"--root={tmp_path}", "enable", "shop.service"], check=True)
    assert (units / "multi-user.target.wants/shop.service").is_symlink()
