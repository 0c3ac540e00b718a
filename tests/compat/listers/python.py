"""Facts about the public names of the Python package."""

import enum
import importlib
import inspect
import pkgutil
import re

from checkout import binding

# Public by their spelling only: programs get these objects from a node.
INTERNAL = re.compile(
    r".*\.after_fork|(AsyncChanges|Changes|Consensus|Subscription)\(\)|errors.make"
)
# These modules import their frameworks, which only tests/backplanes installs.
ADAPTERS = ("channels", "socketio")
PROTOCOL = re.compile(r"__(a?enter|a?exit|a?iter|a?next|len|getitem|contains|call)__")


def facts():
    package = binding()
    yield from (f"import * has {name}" for name in package.__all__)
    for name in dir(package):
        yield from describe(name, getattr(package, name))
    for found in pkgutil.iter_modules(package.__path__):
        if not found.name.startswith("_") and found.name not in ADAPTERS:
            module = importlib.import_module(f"{package.__name__}.{found.name}")
            for name in dir(module):
                value = getattr(module, name)
                if name[0] != "_" and getattr(value, "__module__", "") == module.__name__:
                    yield from describe(f"{found.name}.{name}", value)


def describe(name, value):
    if INTERNAL.fullmatch(name):
        return
    yield f"{name} exists"
    if inspect.isclass(value):
        yield from of_class(name, value)
    elif inspect.isfunction(value) or inspect.ismethod(value):
        yield from of_function(name, value)
    elif isinstance(value, property):
        yield f"{name} is {annotation(value.fget.__annotations__.get('return'))}"
        if value.fset:
            yield f"{name} can be set"


def annotation(value):
    """The text of a type. `List` and `list` are the same."""
    text = str(getattr(value, "__forward_arg__", value))
    return re.sub(r"\b(List|Dict|Tuple|Set|Type)\b", lambda found: found[1].lower(), text)


def of_class(name, kind):
    ours = [base for base in kind.__mro__ if base.__module__.startswith("cluster_gossip")]
    for base in kind.__mro__[1:-1]:
        if base.__module__ == "builtins" or (base in ours and issubclass(base, BaseException)):
            yield f"{name} is a {base.__module__.partition('.')[0]}.{base.__name__}"
    if issubclass(kind, enum.Enum):
        yield from (f"{name}.{key} = {each.value}" for key, each in kind.__members__.items())
        return
    if issubclass(kind, dict):
        yield from (f"{name} has the key {key}" for key in kind.__annotations__)
        return
    if issubclass(kind, BaseException) and len(ours) > 1:
        return  # its base has the members
    if hasattr(kind, "_fields"):
        # One fact for all fields, because a program that unpacks the tuple fails if it grows.
        yield f"{name} unpacks to {', '.join(kind._fields)}"
    for base in ours:
        for key, text in vars(base).get("__annotations__", {}).items():
            if key[0] != "_":
                yield f"{name}.{key} is {annotation(text)}"
        for key in vars(base):
            if key[0] != "_" or PROTOCOL.fullmatch(key):
                yield from describe(f"{name}.{key}", getattr(kind, key))
    maker = kind.__new__ if issubclass(kind, tuple) else kind.__init__
    if inspect.isfunction(maker) and not INTERNAL.fullmatch(f"{name}()"):
        yield from of_parameters(name, list(inspect.signature(maker).parameters.values())[1:])


def of_function(name, function):
    signature = inspect.signature(function)
    waits = "a coroutine of " if inspect.iscoroutinefunction(function) else ""
    yield f"{name} returns {waits}{annotation(signature.return_annotation)}"
    yield from of_parameters(name, [p for p in signature.parameters.values() if p.name != "self"])


def of_parameters(name, parameters):
    positional = [each for each in parameters if each.kind <= each.POSITIONAL_OR_KEYWORD]
    required = [each for each in parameters if each.default is each.empty]
    keywords = [f"{each.name}=_" for each in required if each.kind == each.KEYWORD_ONLY]
    for count in range(sum(each in positional for each in required), len(positional) + 1):
        yield f"{name}({', '.join(['_'] * count + keywords)})"
    for at, each in enumerate(parameters):
        if each.kind in (each.VAR_POSITIONAL, each.VAR_KEYWORD):
            yield f"{name} takes any {each.kind.description} arguments"
        elif each.kind != each.POSITIONAL_ONLY:
            yield f"{name} takes {each.name}"
        if each.kind == each.POSITIONAL_OR_KEYWORD:
            yield f"{name} takes {each.name} at {at}"
        if isinstance(each.default, (int, float, str, bytes, type(None))):
            yield f"{name} takes {each.name}, by default {each.default!r}"
