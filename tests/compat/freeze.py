"""Adds a release to the guards: build/venv/bin/python tests/compat/freeze.py COMMIT

Builds the commit from the history, and writes its new facts and its stored files into
releases/COMMIT. What an earlier release has recorded is checked anyway, and is not repeated.
"""

import json
import sys
import tempfile
from pathlib import Path

from checkout import HERE, ORDER, RELEASES, REPOSITORY, build, in_history, released_facts, run
from listers import KINDS, rust


def write_facts(release, folder):
    folder.mkdir()
    for kind in KINDS:
        listed = run(sys.executable, "-m", "listers", kind, cwd=HERE, env=release.environment())
        facts, earlier = set(listed.splitlines()) - {""}, released_facts(RELEASES[-1], kind)
        if lost := sorted(earlier - facts):
            sys.exit("\n".join([f"{kind}: the commit lacks facts of an earlier release:", *lost]))
        if added := sorted(facts - earlier):
            (folder / f"{kind}.txt").write_text("\n".join(added) + "\n")
        print(f"{kind}: {len(added)} of {len(facts)} facts are new", flush=True)


def write_stored(release, folder):
    folder.mkdir()
    run(sys.executable, "stored.py", folder, cwd=HERE, env=release.environment())
    path = folder / "expected.json"
    expected = json.loads(path.read_text())
    allowed = expected["allowed values"]
    for each in RELEASES:
        earlier = json.loads((each / "stored/expected.json").read_text())["allowed values"]
        allowed = {name: values for name, values in allowed.items() if values != earlier.get(name)}
    path.write_text(json.dumps({**expected, "allowed values": allowed}, indent=1) + "\n")


def write_rust_names(release, path):
    code = run("rustfmt", "--edition=2024", input=rust.uses(release.root), cwd=REPOSITORY)
    path.write_text(rust.new_items(code, [(each / "names.rs").read_text() for each in RELEASES]))


def main(name):
    if not in_history(name):
        sys.exit(f"{name} is no commit of this repository")
    commit = run("git", "rev-parse", "--short=7", f"{name}^{{commit}}", cwd=REPOSITORY).strip()
    folder = HERE / "releases" / commit
    if folder.exists():
        sys.exit(f"{folder} exists, and the data of a release is never written again")
    print(f"building {commit}", flush=True)
    release = build(commit)
    # Elsewhere first, so that a failure leaves no half of a release.
    with tempfile.TemporaryDirectory() as temporary:
        new = Path(temporary, commit)
        new.mkdir()
        write_facts(release, new / "facts")
        write_stored(release, new / "stored")
        write_rust_names(release, new / "names.rs")
        run("cp", "-r", new, folder)
    with ORDER.open("a") as order:
        order.write(f"{commit}\n")
    with (REPOSITORY / "tests/api/released.rs").open("a") as modules:
        modules.write(f'\n#[path = "../compat/releases/{commit}/names.rs"]\nmod names_{commit};\n')
    print(f"commit {ORDER.parent.relative_to(REPOSITORY)} and tests/api/released.rs")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
