"""Each lister returns the facts on which users of one interface rely, as lines of text.

A release freezes its facts, and every later tree must have all of them. So a lister words its facts
such that an addition only adds lines, and a break removes one.
"""

import importlib

# kind -> module and function
KINDS = {
    "c": ("headers", "c"),
    "command": ("command", "facts"),
    "cpp": ("headers", "cpp"),
    "csharp": ("csharp", "facts"),
    "go": ("go", "facts"),
    "golden": ("files", "golden"),
    "json": ("reports", "json_keys"),
    "metrics": ("reports", "metrics"),
    "node": ("node", "facts"),
    "proto": ("files", "proto"),
    "python": ("python", "facts"),
    "settings": ("reports", "settings"),
}


def facts(kind):
    module, function = KINDS[kind]
    return set(getattr(importlib.import_module(f"{__name__}.{module}"), function)())


def shape(value, path):
    """Yields the paths in a JSON value, with their types."""
    if isinstance(value, dict):
        yield f"{path} is an object"
        for key, each in value.items():
            yield from shape(each, f"{path}.{key}")
    elif isinstance(value, list):
        yield f"{path} is a list"
        for each in value:
            yield from shape(each, f"{path}[]")
    else:
        names = {bool: "a bool", str: "a text", type(None): "null"}
        yield f"{path} is {names.get(type(value), 'a number')}"
