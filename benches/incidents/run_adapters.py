"""Puts the adapters' recipes and the frameworks' Redis adapters through the same incidents.

See README.md. It needs the interpreter of build/venv-backplanes.
"""

from __future__ import annotations

import argparse
import json
import shutil
import sys
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests"), str(ROOT / "tests/backplanes")]

import support.checkout  # noqa: F401 (makes the library and the binding available)
from adapter_rows import ROWS, Figures
from backplanes.recipes import RECIPES, WITH_REDIS, Site, released_command
from lab import isolate

OUTPUT = ROOT / "build/bench/adapter-incidents"
TITLES = dict(zip(RECIPES, ("Channels", "python-socketio", "Socket.IO", "SignalR")))
FAILED: Figures = {"Run": "FAILED"}


def measure(row: str, adapter: str, system: str) -> Figures:
    folder = OUTPUT / f"{row}-{adapter}-{system}"
    folder.mkdir(parents=True)
    try:
        with Site(adapter, folder, ROWS[row].hosts, redis=system == "redis") as site:
            figures = ROWS[row].measure(site)
    except Exception:  # noqa: BLE001 (the results of the other runs are still worth printing)
        traceback.print_exc()
        figures = FAILED
    print(f"{row}, {adapter}, {system}: {figures}", file=sys.stderr)
    return figures


def systems(row: str, adapter: str, options: argparse.Namespace) -> list[str]:
    has_redis = ROWS[row].has_redis and adapter in WITH_REDIS and not options.no_redis
    return ["gossip", "redis"] if has_redis else ["gossip"]


def table_rows(title: str, results: dict[str, dict[str, Figures]]) -> list[str]:
    """Each cell shows the recipe's figure, and then that of the Redis adapter."""
    runs = [figures for by_system in results.values() for figures in by_system.values()]
    lines: list[str] = []
    for what in dict.fromkeys(key for figures in runs for key in figures):
        cells = (
            " / ".join(figures.get(what, "-") for figures in by_system.values())
            for by_system in results.values()
        )
        lines.append(f"| {'' if lines else title} | {what} | {' | '.join(cells)} |")
    return lines


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rows", nargs="*", default=list(ROWS), help=", ".join(ROWS))
    parser.add_argument("--adapter", action="append", choices=RECIPES, help="default: all")
    parser.add_argument("--no-redis", action="store_true", help="skip the Redis adapters")
    parser.add_argument("--parallel", type=int, default=1, help="labs at a time; default: 1")
    options = parser.parse_args()
    if unknown := set(options.rows) - ROWS.keys():
        parser.error(f"unknown incident {min(unknown)!r}; choose from {', '.join(ROWS)}")
    if options.parallel < 1:
        parser.error("--parallel must be at least 1")
    return options


def main() -> None:
    options = parse_options()
    adapters = [name for name in RECIPES if name in (options.adapter or RECIPES)]
    if "adapter-upgrade" in options.rows:
        # Builds the release while the network is still available.
        for adapter in adapters:
            released_command(adapter)
    isolate()
    shutil.rmtree(OUTPUT, ignore_errors=True)
    results: dict[str, dict[str, dict[str, Figures]]] = {
        row: {adapter: {} for adapter in adapters} for row in options.rows
    }
    pairs = [(row, adapter) for row in results for adapter in adapters]
    runs = [(*pair, system) for pair in pairs for system in systems(*pair, options)]
    with ThreadPoolExecutor(options.parallel) as pool:
        measured = list(pool.map(lambda run: measure(*run), runs))
    for (row, adapter, system), figures in zip(runs, measured):
        results[row][adapter][system] = figures
    (OUTPUT / "results.json").write_text(json.dumps(results, indent=2) + "\n")
    print("Each cell shows Cluster Gossip / Redis.\n")
    print(f"| Incident | Measure | {' | '.join(TITLES[name] for name in adapters)} |")
    print("| --- | --- |" + " ---: |" * len(adapters))
    for row, result in results.items():
        print("\n".join(table_rows(ROWS[row].title, result)))
    if FAILED in measured:
        sys.exit(f"FAILED: a run has not finished. The logs are in {OUTPUT}.")


if __name__ == "__main__":
    main()
