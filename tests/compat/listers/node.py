"""The public API of the npm package, as the TypeScript compiler sees it."""

from checkout import HERE, REPOSITORY, ROOT, run


def facts():
    if not (ROOT / "package.json").exists():
        return []
    return run(
        REPOSITORY / "tools/with-node.sh", "node", HERE / "listers/node.mjs", ROOT
    ).splitlines()
