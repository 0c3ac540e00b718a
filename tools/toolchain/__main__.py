"""Installs the named tools and groups of tools, unless they are already installed."""

from __future__ import annotations

import argparse
import fcntl
import sys

from suites import table

from . import catalog
from .sources import BUILD, UnavailableError

# These groups are the tools of test suites.
LEVELS = {"test": table.Level.FAST, "test-all": table.Level.FULL}


def chosen(words: list[str]) -> list[str]:
    names: list[str] = []
    for word in words:
        if word in LEVELS:
            names += [name for step in table.steps(LEVELS[word]) for name in step.tools.split()]
        else:
            names.append(word)
    return catalog.expand(names)


def install(name: str) -> bool:
    tool = catalog.tool(name)
    if tool.version() is not None:
        return True
    BUILD.mkdir(exist_ok=True)
    with (BUILD / "setup.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if tool.version() is not None:
            return True
        print(f"setup: installing {name}", flush=True)
        try:
            tool.install()
        except UnavailableError as error:
            details, _, remedy = str(error).rpartition("\n")
            print(f"{details}\nsetup: {name} is missing: {remedy}".lstrip(), file=sys.stderr)
            return False
    return True


def main() -> int:
    parser = argparse.ArgumentParser(prog="tools/setup.sh", description=__doc__)
    parser.add_argument("names", nargs="+", metavar="NAME")
    parser.add_argument("--optional", action="store_true", help="succeed if a tool is unavailable")
    options = parser.parse_args()
    names = chosen(options.names)
    for name in names:
        if name not in catalog.TOOLS and not catalog.RUST_TARGET.fullmatch(name):
            parser.error(
                f"unknown tool {name!r}; the groups are {', '.join([*LEVELS, *catalog.GROUPS])};"
                f" the tools are {', '.join(sorted(catalog.TOOLS))}"
            )
    # Continues after a failure, so that one run names everything that is missing.
    results = [install(name) for name in names]
    return 0 if all(results) or options.optional else 1


if __name__ == "__main__":
    sys.exit(main())
