"""Adds a release to the guards: build/venv/bin/python tests/compat/freeze.py COMMIT

Builds the commit from the history, lets it write its stored files into releases/COMMIT, and makes it
the current release.
"""

import json
import sys
import tempfile
from pathlib import Path

from checkout import HERE, ORDER, RELEASES, REPOSITORY, SCRIPT_PATH, build, in_history, run


def write_stored(release, folder):
    folder.mkdir()
    run(sys.executable, "stored.py", folder, cwd=HERE, env=release.environment() | SCRIPT_PATH)
    path = folder / "expected.json"
    expected = json.loads(path.read_text())
    allowed = expected["allowed values"]
    # What an earlier release has recorded is checked anyway.
    for each in RELEASES:
        earlier = json.loads((each / "stored/expected.json").read_text())["allowed values"]
        allowed = {name: values for name, values in allowed.items() if values != earlier.get(name)}
    path.write_text(json.dumps({**expected, "allowed values": allowed}, indent=1) + "\n")


def main(name):
    if not in_history(name):
        sys.exit(f"{name} is no commit of this repository")
    commit = run("git", "rev-parse", "--short=8", f"{name}^{{commit}}", cwd=REPOSITORY).strip()
    folder = HERE / "releases" / commit
    if folder.exists():
        sys.exit(f"{folder} exists, and the data of a release is never written again")
    print(f"building {commit}", flush=True)
    release = build(commit)
    # Elsewhere first, so that a failure leaves no half of a release.
    with tempfile.TemporaryDirectory() as temporary:
        new = Path(temporary, commit)
        new.mkdir()
        write_stored(release, new / "stored")
        run("cp", "-r", new, folder)
    with ORDER.open("a") as order:
        order.write(f"{commit}\n")
    print(f"commit {ORDER.parent.relative_to(REPOSITORY)}")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
