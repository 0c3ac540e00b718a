"""The README's install commands work in a copy of the checkout, without a built library."""

import contextlib
import shutil

import pytest
from support.checkout import ROOT
from terminals import Desk
from test_readme import BUILD_SECONDS, play_readme, run

pytestmark = pytest.mark.slow


def test_readme_installs_what_its_program_needs(tmp_path):
    with contextlib.closing(Desk(tmp_path)) as desk:
        shutil.rmtree(desk.folder / "venv")
        for name in run("git ls-files", cwd=ROOT).splitlines():
            (desk.folder / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, desk.folder / name, follow_symlinks=False)
        for name in ("PYTHONPATH", "CLUSTER_GOSSIP_LIBRARY", "CLUSTER_GOSSIP_COMMAND"):
            desk.env.pop(name, None)
        # It shall show that nothing is missing, not give a fast library.
        desk.env.update(CARGO_PROFILE_RELEASE_LTO="off", CARGO_PROFILE_RELEASE_OPT_LEVEL="0")
        desk.move_default_ports()
        page = desk.open("README.md")
        desk.start(page.blocks["install"]).ends(BUILD_SECONDS)
        play_readme(desk, page)
        desk.start("venv/bin/cluster-gossip --version").ends()
