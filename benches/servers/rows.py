"""The rows of the result: which runs each needs, and how it is printed."""

from __future__ import annotations

import math
import statistics
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from measures import Load
from systems import PEERS, WAYS, System

GROUPS = ("latency", "keys", "appends", "idle", "read", "languages")
DATAGRAM_MAX = 65507


class Run(NamedTuple):
    measure: str
    members: int
    system: System


@dataclass(frozen=True)
class Row:
    group: str
    figure: str
    title: str
    unit: str
    runs: tuple[Run, ...]

    @property
    def language(self) -> str:
        return self.runs[0].system.language


def plan(builds: list[System], members: list[int], readers: int, load: Load) -> list[Row]:
    stores = [*builds, *(peer for peer in PEERS if peer.way != "bare")]
    everyone = [*builds, *PEERS] if load.size <= DATAGRAM_MAX else stores
    most = max(members)

    def runs(measure: str, count: int, systems: list[System]) -> tuple[Run, ...]:
        return tuple(Run(measure, count, system) for system in systems)

    rows = []
    for count in members:
        title = f"Latency to {count} nodes (p50)"
        rows.append(Row("latency", "latency", title, "ms", runs("latency", count, everyone)))
    for figure, name, unit in (("processor", "CPU time", "µs"), ("wake-ups", "Wakeups", "")):
        title = f"{name} per delivery, {most} nodes"
        rows.append(Row("latency", figure, title, unit, runs("latency", most, everyone)))
    for kind in ("keys", "appends"):
        title = f"{load.keys:,} {kind} to {readers} readers"
        rows.append(Row(kind, kind, title, "1,000/s", runs(kind, readers + 1, stores)))
    title = f"Idle CPU time, {most} nodes"
    rows.append(Row("idle", "idle", title, "ms/s per node", runs("idle", most, stores)))
    rows.append(Row("read", "read", "Read latency", "µs", runs("read", 2, stores)))
    for language, ways in WAYS.items():
        for way in ways:
            systems = [replace(build, language=language, way=way) for build in builds]
            title = f"{language}, {way}, {most} nodes"
            rows.append(Row("languages", "latency", title, "ms", runs("latency", most, systems)))
    return rows


def summary(row: Row, results: dict[Run, list[dict[str, float]]]) -> dict[str, Any]:
    """The row as it is stored in JSON."""

    def rounds(run: Run) -> list[float]:
        return [figures[row.figure] for figures in results[run]]

    found: dict[str, Any] = {
        "group": row.group,
        "figure": row.figure,
        "title": row.title,
        "unit": row.unit,
        "higher_is_better": row.group in ("keys", "appends"),
        "medians": {run.system.name: statistics.median(rounds(run)) for run in row.runs},
        "rounds": {run.system.name: rounds(run) for run in row.runs},
    }
    if row.group == "languages":
        found["ratios"] = {}
        for run in row.runs:
            first = run._replace(system=replace(run.system, way=WAYS[run.system.language][0]))
            if run != first:
                ratio = statistics.median(rounds(run)) / statistics.median(rounds(first))
                found["ratios"][run.system.name] = ratio
    return found


def rounded(number: float) -> str:
    """Three digits, or all before the point."""
    places = 2 - math.floor(math.log10(number)) if number > 0 else 0
    return f"{number:,.{max(places, 0)}f}"


def table(rows: list[dict[str, Any]]) -> str:
    """Markdown. A ratio to the synchronous way of the language follows its figure."""
    names = list(dict.fromkeys(name for row in rows for name in row["medians"]))
    lines = [["", *names], ["---", *["---:"] * len(names)]]
    for row in rows:
        cells = {name: rounded(median) for name, median in row["medians"].items()}
        for name, ratio in row.get("ratios", {}).items():
            cells[name] += f" ({ratio:.2f} x)"
        title = ", ".join(filter(None, (row["title"], row["unit"])))
        lines.append([title, *(cells.get(name, "-") for name in names)])
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)
