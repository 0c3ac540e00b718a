"""Settings: the library's table of them, and the conversion of Python values to text."""

from __future__ import annotations

import functools
import os
import traceback
import warnings
from datetime import timedelta
from typing import Any as AnyType
from typing import Callable, Dict, List, Mapping, NamedTuple, Sequence, Tuple, TypeVar, Union, cast

from . import _constants, _loader
from ._marshal import c_text

#: Types of value for a setting. A duration as a number is in seconds; None keeps the default.
SettingValue = Union[
    str,
    bool,
    int,
    float,
    timedelta,
    "os.PathLike[str]",
    Sequence[Union[str, int]],
    Mapping[str, Union[str, int]],
    None,
]

F = TypeVar("F", bound=Callable[..., object])

#: From this number on, an interval or timeout was probably meant as milliseconds: most of them
#: have a default of at least 100 ms, and a cluster hardly works with as many seconds.
_DOUBTFUL_SECONDS = 100
#: Durations that are neither an interval nor a timeout. Minutes and hours are usual for them.
_RETENTIONS = ("tombstone_grace", "departed_grace", "departed_record")


class Setting(NamedTuple):
    """Description of a setting, from the library's table."""

    name: str
    #: Form of the value: ``text``, ``list``, ``integer``, ``duration``, ``size`` or ``choice``.
    type: str
    unit: str
    default: str
    #: Allowed values: a range (``"1..100"``), the words of a choice, or a description.
    bounds: str
    #: Purpose of the setting, meaning of zero, and cost of raising and lowering it.
    text: str
    #: True if :meth:`Node.reconfigure` can change it while the node is open.
    live: bool
    #: True if its value is never shown.
    secret: bool


def settings() -> Tuple[Setting, ...]:
    """Returns all settings of the loaded library."""
    library = _loader.load()

    def text(function: AnyType, index: int) -> str:
        found: bytes = function(index) or b""
        return found.decode()

    rows = []
    for index in range(library.gossip_setting_count()):
        flags = library.gossip_setting_flags(index)
        rows.append(
            Setting(
                text(library.gossip_setting_name, index),
                text(library.gossip_setting_type, index),
                text(library.gossip_setting_unit, index),
                text(library.gossip_setting_default, index),
                text(library.gossip_setting_bounds, index),
                text(library.gossip_setting_text, index),
                bool(flags & _constants.SETTING_LIVE),
                bool(flags & _constants.SETTING_SECRET),
            )
        )
    return tuple(rows)


@functools.lru_cache(maxsize=None)
def _types() -> Dict[str, str]:
    """Returns the type of each setting, as in :class:`Setting`."""
    return {setting.name: setting.type for setting in settings()}


def takes_secrets(function: F) -> F:
    """Removes the variables from a function's tracebacks, which error trackers would show."""

    @functools.wraps(function)
    def call(*arguments: object, **named: object) -> object:
        try:
            return function(*arguments, **named)
        except BaseException as error:
            del arguments, named
            traceback.clear_frames(error.__traceback__)
            raise

    return cast(F, call)


def encode(values: Mapping[str, object]) -> List[Tuple[str, str]]:
    """Converts the names and values of settings for the library. Leaves out None."""
    pairs = []
    for name, value in values.items():
        if value is not None:
            text = as_text(name, cast(SettingValue, value))
            c_text(f"setting {name}", text)  # unlike the call's own check, this names the setting
            pairs.append((name, text))
    return pairs


def as_text(name: str, value: SettingValue) -> str:
    """Converts the value of a setting to the text that the library reads.

    - ``["a", "b"]`` becomes ``"a,b"``
    - ``{"role": "web"}`` becomes ``"role=web"``
    - ``timedelta(seconds=1.5)``, and for a duration ``1.5``, become ``"1500ms"``
    - ``True`` becomes ``"on"``, if the setting is a switch
    """
    if isinstance(value, str):
        return value
    # Before int, because bool is a subclass of int.
    if isinstance(value, bool):
        # The library reports unknown names, because it knows similar ones.
        kind = _types().get(name, "choice")
        if kind != "choice":
            raise TypeError(f"setting {name}: {value} is a bool, but the setting is of type {kind}")
        return "on" if value else "off"
    if isinstance(value, (int, float)):
        if _types().get(name) != "duration":
            return _number(value)
        value = _duration(name, value)
    if isinstance(value, timedelta):
        # Not rounded, so that the library refuses a value that is too fine for it.
        whole, rest = divmod(value // timedelta(microseconds=1), 1000)
        return f"{whole}.{rest:03}ms" if rest else f"{whole}ms"
    if isinstance(value, os.PathLike):
        return os.fspath(value)
    if isinstance(value, Mapping):
        pairs = enumerate(value.items(), 1)
        return ",".join(
            f"{_key(name, at, key)}={_item(name, at, item)}" for at, (key, item) in pairs
        )
    if isinstance(value, Sequence) and not isinstance(value, (bytes, bytearray, memoryview)):
        return ",".join(_item(name, at, item) for at, item in enumerate(value, 1))
    raise TypeError(
        f"setting {name}: a value of type {type(value).__name__} cannot be converted to a string"
    )


def _duration(name: str, seconds: float) -> timedelta:
    """Converts the number of a duration, and warns if it looks like milliseconds."""
    try:
        duration = timedelta(seconds=seconds)
    except (OverflowError, ValueError):
        raise ValueError(
            f"setting {name}: {seconds} seconds is out of range for a timedelta"
        ) from None
    if seconds >= _DOUBTFUL_SECONDS and name not in _RETENTIONS:
        number = _number(seconds)
        warnings.warn(
            f"setting {name}: the number {number} means {number} seconds. "
            f'Write "{number}ms" for milliseconds, or "{number}s" or a timedelta for seconds.',
            # The line of the program: above as_text, encode, the method of Node and takes_secrets.
            stacklevel=6,
        )
    return duration


def _item(name: str, at: int, item: object) -> str:
    """Errors give the place and not the item, which may be a secret, also under a wrong name."""
    if isinstance(item, bool) or not isinstance(item, (str, int)):
        raise TypeError(
            f"setting {name}: item {at} is of type {type(item).__name__}, not str or int"
        )
    text = str.__str__(item) if isinstance(item, str) else _number(item)
    if "," in text:
        # The library would read two items.
        raise ValueError(f"setting {name}: item {at} contains a comma, which separates items")
    return text


def _key(name: str, at: int, key: object) -> str:
    text = _item(name, at, key)
    if "=" in text:
        # The library would read a shorter name, and the rest as part of the value.
        raise ValueError(f"setting {name}: the name of item {at} must not contain '='")
    return text


def _number(value: Union[int, float]) -> str:
    """Writes a number in digits, also if its class has a text of its own, as an IntEnum has."""
    return int.__repr__(value) if isinstance(value, int) else float.__repr__(value)
