"""The tests that docs/testing.md shows pass, in a project of their own as a user's would be."""

import os
import sys

import pytest
from support.checkout import RELEASE, ROOT
from test_readme import GO_BINDING, PROGRAM, run

pytestmark = pytest.mark.slow


@pytest.fixture
def project(tmp_path):
    page = (ROOT / "docs" / "testing.md").read_text(encoding="utf-8")
    for _, file, code in PROGRAM.findall(page):
        (tmp_path / file).write_text(code)
    return tmp_path


def test_python_tests_pass(project):
    env = {**os.environ, "PYTHONPATH": str(ROOT / "bindings/python/src")}
    env["CLUSTER_GOSSIP_LIBRARY"] = str(RELEASE / "libcluster_gossip.so.1")
    assert "2 passed" in run(f"{sys.executable} -m pytest -W error", cwd=project, env=env)


def test_go_test_passes(project):
    lines = ["module app", "go 1.27", f"require {GO_BINDING} v0.0.0"]
    lines.append(f"replace {GO_BINDING} => {ROOT}/bindings/go")
    (project / "go.mod").write_text("\n".join(lines))
    output = run(f"{ROOT}/bindings/go/repo-go test -C {project} -count=1 -v .")
    assert "--- PASS: TestLeaderFailsOver" in output
