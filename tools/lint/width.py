#!/usr/bin/env python3
"""Finds comments and prose over 100 columns. Formatters leave these as they are.

Tables, code blocks and addresses in Markdown may be wider, and so may generated files.
"""

import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
COLUMNS = 100
COMMENT = re.compile(r"\s*(//|# |\*|/\*)")
GENERATED = (
    "src/wire/proto/",
    "bindings/csharp/ClusterGossip.ProtoActor/Messages/",
    "bindings/python/src/cluster_gossip/_ffi.py",
)


def is_prose(path):
    """Returns a function that tells for each line, in order, whether the limit holds for it."""
    if path.suffix != ".md":
        return lambda line: COMMENT.match(line)
    state = {"in code": False}

    def check(line):
        if line.lstrip().startswith("```"):
            state["in code"] = not state["in code"]
        is_other = re.match(r"\s*(\||\[[^]]+\]: |!\[|<)", line)
        return not state["in code"] and not is_other and " " in line.strip()

    return check


def main():
    kinds = ("rs", "md", "h", "hpp", "c", "cpp", "go", "cs", "py", "sh", "toml")
    listing = ["git", "ls-files", "-z", *(f"*.{kind}" for kind in kinds)]
    names = subprocess.run(listing, cwd=ROOT, capture_output=True, text=True, check=True).stdout
    wide = 0
    for name in filter(None, names.split("\0")):
        path = ROOT / name
        if name.startswith(GENERATED) or not path.is_file():
            continue
        check = is_prose(path)
        for number, line in enumerate(path.read_text(encoding="utf-8").splitlines(), 1):
            if check(line) and len(line) > COLUMNS:
                print(f"{name}:{number}: {len(line)} columns, at most {COLUMNS}")
                wide += 1
    return 1 if wide else 0


if __name__ == "__main__":
    sys.exit(main())
