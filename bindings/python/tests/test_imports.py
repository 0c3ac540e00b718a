"""The modules of the package have no import cycles."""

import ast
import graphlib

import pytest
from conftest import PACKAGE


def imported_modules(source, modules):
    """Returns the modules that the source imports, also in functions and under TYPE_CHECKING."""
    paths = []
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Import):
            paths += [alias.name.split(".") for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            base = ["cluster_gossip"] if node.level else []
            base += node.module.split(".") if node.module else []
            paths += [[*base, alias.name] for alias in node.names]
    return {
        path[1] if len(path) > 1 and path[1] in modules else "__init__"
        for path in paths
        if path[0] == "cluster_gossip"
    }


def find_cycle(sources):
    graph = {name: imported_modules(source, sources) for name, source in sources.items()}
    try:
        graphlib.TopologicalSorter(graph).prepare()
    except graphlib.CycleError as error:
        return error.args[1]
    return []


def test_package_has_no_import_cycle():
    files = (PACKAGE / "cluster_gossip").glob("*.py")
    sources = {file.stem: file.read_text(encoding="utf-8") for file in files}
    assert "_node" in imported_modules(sources["__init__"], sources)
    assert find_cycle(sources) == []


@pytest.mark.parametrize(
    "statement",
    [
        "from .a import A",
        "from . import a",
        "from . import A",
        "from cluster_gossip.a import A",
        "import cluster_gossip.a",
        "import cluster_gossip",
        "if TYPE_CHECKING:\n    from .a import A",
        "def function():\n    from . import a",
    ],
)
def test_cycle_is_detected_for_each_form_of_import(statement):
    sources = {"__init__": "from .a import A", "a": "from . import b", "b": statement}
    assert {"a", "b"} <= set(find_cycle(sources))
