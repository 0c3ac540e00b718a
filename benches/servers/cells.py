"""The loads of the grid, and their notation on the command line."""

from __future__ import annotations

import math
from typing import NamedTuple

NOTATION = """\
A load is MEMBERS,WRITERS,BYTES,RATE, where RATE counts the writes per second of all writers
together. Options follow, separated by commas:

  keys=N        keys that each writer overwrites in turn; default: 2000
  rtt=MS        round-trip time between any two processes
  loss=PERCENT  packet loss
  mbit=N        bandwidth of one link that all processes share
  pause=MS      stops the last member, which must not be a writer, during the load
  burst=BYTES   the first writer sets this many bytes directly before the load
  encrypted=1   a secret for Cluster Gossip, and TLS for the servers
"""

GRID = {
    "quiet": "5,1,100,20 20,1,100,20 20,1,100000,20 20,20,100,300",
    "one-writer": "5,1,1000,10000 5,1,1000,900,burst=2000000 20,1,100,10000 20,1,100,40000"
    " 20,1,1000,3000",
    "many-writers": "5,5,1000,3000 5,5,1000,10000 10,3,1000,3000 10,10,100,10000 10,10,1000,3000"
    " 10,10,1000,3000,keys=10 20,20,100,2000 20,20,100,5000",
    "network": "20,1,100,20,rtt=1 20,1,4000,20,rtt=10 5,1,100000,20,rtt=10 20,1,4000,20,rtt=200"
    " 20,1,100,20,rtt=10,loss=1 5,5,1000,2000,rtt=2 5,2,1000,2000,rtt=2,loss=1"
    " 5,1,1000,300,rtt=10,mbit=20",
    "pause": "5,4,1000,3000,pause=1000",
    "encrypted": "20,1,100,20,encrypted=1 5,5,1000,3000,encrypted=1",
}


class Cell(NamedTuple):
    members: int
    writers: int
    size: int
    rate: int
    keys: int = 2000
    rtt: float = 0
    loss: float = 0
    mbit: float = 0
    pause: int = 0
    burst: int = 0
    encrypted: int = 0


def problem(cell: Cell) -> str | None:
    """Says why a load cannot be measured."""
    rules = (
        (all(0 <= number < math.inf for number in cell), "numbers must be finite and not negative"),
        (cell.members >= 2, "it needs at least 2 members"),
        (1 <= cell.writers <= cell.members, "WRITERS must be between 1 and MEMBERS"),
        (cell.size >= 8, "a value needs at least 8 bytes"),
        (cell.rate >= cell.writers, "each writer needs at least 1 write per second"),
        (cell.keys >= 1, "keys must be at least 1"),
        (cell.loss < 100, "loss must be below 100"),
        (cell.encrypted <= 1, "encrypted must be 0 or 1"),
        (
            not cell.pause or cell.members > max(cell.writers, 2),
            "a pause needs at least 3 members, of which one does not write",
        ),
    )
    return next((text for holds, text in rules if not holds), None)


def parse(text: str) -> Cell:
    """Raises a ValueError that says what is wrong."""
    words = text.split(",")
    try:
        members, writers, size, rate = map(int, words[:4])
        cell = Cell(members, writers, size, rate)
        for name, value in (word.split("=") for word in words[4:]):
            number = float(value) if name in ("rtt", "loss", "mbit") else int(value)
            cell = cell._replace(**{name: number})  # type: ignore[arg-type]
    except ValueError, TypeError:
        raise ValueError(
            f"expected one of {', '.join(GRID)}, or a load such as 10,3,1000,3000,rtt=2; "
            f"got {text!r} (see --help)"
        ) from None
    if why := problem(cell):
        raise ValueError(f"cannot measure {text}: {why}")
    return cell


def select(texts: list[str]) -> dict[str, Cell]:
    """The loads for names of groups and for notations. Without any, the whole grid."""
    return {one: parse(one) for text in texts or GRID for one in GRID.get(text, text).split(" ")}
