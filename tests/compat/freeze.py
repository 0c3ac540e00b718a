"""Adds a release to the guards: build/venv/bin/python tests/compat/freeze.py COMMIT

Builds the commit from the history, and writes its facts and stored files into releases/COMMIT.
"""

import sys
import tempfile
from pathlib import Path

from checkout import HERE, REPOSITORY, build, in_history, run
from listers import KINDS, rust


def main(name):
    if not in_history(name):
        sys.exit(f"{name} is no commit of this repository")
    commit = run("git", "rev-parse", "--short=7", f"{name}^{{commit}}", cwd=REPOSITORY).strip()
    folder = HERE / "releases" / commit
    if folder.exists():
        sys.exit(f"{folder} exists, and the data of a release is never written again")
    print(f"building {commit}", flush=True)
    release = build(commit)
    options = {"cwd": HERE, "env": release.environment()}
    # Elsewhere first, so that a failure leaves no half of a release.
    with tempfile.TemporaryDirectory() as temporary:
        new = Path(temporary, commit)
        (new / "facts").mkdir(parents=True)
        (new / "stored").mkdir()
        for kind in KINDS:
            facts = run(sys.executable, "-m", "listers", kind, **options)
            (new / "facts" / f"{kind}.txt").write_text(facts)
        run(sys.executable, "stored.py", new / "stored", **options)
        code = run("rustfmt", "--edition=2024", input=rust.uses(release.root), cwd=REPOSITORY)
        (new / "names.rs").write_text(code)
        run("cp", "-r", new, folder)
    with (REPOSITORY / "tests/api/released.rs").open("a") as modules:
        modules.write(f'\n#[path = "../compat/releases/{commit}/names.rs"]\nmod names_{commit};\n')
    print(f"commit {folder.relative_to(REPOSITORY)} and tests/api/released.rs")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
