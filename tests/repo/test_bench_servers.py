"""The benchmark in benches/servers: each row at a tiny size, and its checks of the deliveries.

`tools/setup.sh test-all` installs redis-server and nats-server.
"""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest

ROOT = Path(__file__).resolve().parents[2]
BENCH = ROOT / "benches" / "servers"
sys.path.append(str(BENCH))

import cells
import measures
import steady
from clusters import Cluster, Failure
from systems import PEERS

pytestmark = pytest.mark.slow

TINY = "--members 3 --readers 2 --values 5 --gap 5 --keys 2500 --reads 10 --idle 100 --settle 0"
STORES = ["ours", "Redis", "NATS"]


def run(*arguments: str | Path) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, BENCH / "run.py", *TINY.split(), *arguments]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def figures(file: Path, *arguments: str | Path) -> dict[str, dict]:
    done = run("--json", file, *arguments)
    assert done.returncode == 0, done.stderr
    rows = {row["title"]: row for row in json.loads(file.read_text("utf-8"))["rows"]}
    assert all(f"| {title}" in done.stdout for title in rows)
    return rows


def test_default_rows_have_a_figure_for_each_system_and_are_drawn(tmp_path):
    stored, image = tmp_path / "servers.json", tmp_path / "servers.svg"
    rows = figures(stored, "--rounds", "1")
    compared = {
        "Latency to 3 nodes (p50)": [*STORES, "bare"],
        "CPU time per delivery, 3 nodes": [*STORES, "bare"],
        "Wakeups per delivery, 3 nodes": [*STORES, "bare"],
        "2,500 keys to 2 readers": STORES,
        "2,500 appends to 2 readers": STORES,
        "Idle CPU time, 3 nodes": STORES,
        "Read latency": STORES,
    }
    synchronous = ["Go, callback", "C, callback", "Python, callback", "C#, handler"]
    others = ["Go, channel", "Python, async for", "C#, async handler", "C#, await foreach"]
    ways = {f"{way}, 3 nodes": ["ours"] for way in synchronous + others}
    assert {title: list(row["medians"]) for title, row in rows.items()} == {**compared, **ways}
    for title, row in rows.items():
        assert min(row["medians"].values()) > 0 or title == "Idle CPU time, 3 nodes", row
    medians = [rows[f"Go, {way}, 3 nodes"]["medians"]["ours"] for way in ("channel", "callback")]
    assert rows["Go, channel, 3 nodes"]["ratios"] == {"ours": medians[0] / medians[1]}

    subprocess.run([sys.executable, BENCH / "plot.py", stored, image], check=True)
    drawn = ElementTree.parse(image).getroot()
    assert set(compared) <= {element.text for element in drawn}
    styles = [element.get("class") for element in drawn]
    assert (styles.count("ours"), styles.count("other")) == (7, 17)


def test_two_libraries_get_a_column_each(tmp_path):
    folders = [tmp_path / "old", tmp_path / "new"]
    for folder in folders:
        folder.mkdir()
        shutil.copy(ROOT / "target/release/libcluster_gossip.so", folder)
    options = [f"--library={folder}" for folder in folders]
    (row,) = figures(tmp_path / "servers.json", "read", "--rounds", "2", *options).values()
    names = [*map(str, folders), "Redis", "NATS"]
    assert {name: len(rounds) for name, rounds in row["rounds"].items()} == dict.fromkeys(names, 2)


def test_messages_are_compared_with_nats():
    command = [sys.executable, BENCH / "messages.py", "--values=5", "--burst=2500", "--rounds=1"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    rows = [line.replace(",", "").split(" | ") for line in done.stdout.splitlines()[2:]]
    assert len(rows) == 10
    # A request crosses the delayed link twice, or four times through a server.
    assert float(rows[0][1]) >= 1 and float(rows[0][2]) >= 2


def test_wrong_paths_are_refused_before_measuring(tmp_path):
    library = f"--library={ROOT / 'target/release'}"
    for options, text in (([library] * 2, "twice"), (["--json", tmp_path], "cannot be written")):
        done = run("read", *options)
        assert done.returncode == 2 and text in done.stderr and "round 1" not in done.stderr


@pytest.mark.parametrize("content", [None, "{", "{}", "[]", '{"rows": [{"group": "keys"}]}'])
def test_plot_names_a_file_without_figures(tmp_path, content):
    source, image = tmp_path / "servers.json", tmp_path / "servers.svg"
    if content is not None:
        source.write_text(content)
    command = [sys.executable, BENCH / "plot.py", source, image]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 1 and done.stderr.startswith(str(source)) and not image.exists()


def test_member_that_ends_fails_the_run(tmp_path):
    (tmp_path / "libcluster_gossip.so").write_text("no library")
    done = run("read", "--library", tmp_path)
    assert done.returncode == 1
    assert "FAILED: round 1, read at 2, ours (Go, callback): m0 has ended" in done.stderr


@pytest.mark.parametrize("wrong", ["nothing", "--size=7", "--members=1", "--library=missing"])
def test_wrong_argument_is_refused(wrong):
    assert run(wrong).returncode == 2


class Fake:
    """A member at which the value of each number has arrived at 100 plus that number."""

    name = "m1"

    def __init__(self, *numbers: int) -> None:
        self.numbers = numbers

    def call(self, command: str, *_: object) -> list[int]:
        if command == "arrivals":
            return [part for number in self.numbers for part in (number, 100 + number)]
        return [len(self.numbers)] if command == "count" else [0]


@pytest.mark.parametrize(
    ("kind", "numbers", "message"),
    [
        ("keys", (0, 2), "m1 has got only 2 of 3 values"),
        ("keys", (0, 2, 2), "m1 lacks 1 of 3 values"),
        ("appends", (0, 2, 1), "out of order"),
        ("appends", (0, 1, 1, 2), "twice"),
    ],
)
def test_burst_with_wrong_delivery_fails(monkeypatch, kind, numbers, message):
    monkeypatch.setattr(measures, "PATIENCE_S", 0.01)
    load = measures.Load(size=8, values=1, gap_ms=0, keys=3, reads=1, idle_s=0, settle_s=0)
    cluster = Cluster(PEERS[0], Fake(), [Fake(0, 1, 2), Fake(*numbers)], [])
    with pytest.raises(Failure, match=message):
        measures.burst(kind, cluster, load)


def test_skipped_value_counts_only_if_a_later_one_replaces_it(monkeypatch):
    monkeypatch.setattr(measures, "PATIENCE_S", 0.01)
    assert measures.arrival_times(Fake(0, 2), range(3), conflates=True) == [100, 102, 102]
    with pytest.raises(Failure, match="lacks 1 of 3"):
        measures.arrival_times(Fake(0, 2), range(3), conflates=False)
    with pytest.raises(Failure, match="has not got the last"):
        measures.arrival_times(Fake(0, 1), range(3), conflates=True)


def grid(*arguments: str) -> dict[str, list[str]]:
    """The columns from p50 on, by system."""
    command = [sys.executable, BENCH / "grid.py", "--seconds", "1", *arguments]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    rows = [line.replace(",", "").split("|")[2:-1] for line in done.stdout.splitlines()[2:]]
    return {name.strip(): columns for name, *columns in rows}


def test_grid_with_delay_and_encryption_costs_each_system_its_hops():
    rows = grid("3,2,4000,100,rtt=20,loss=1,encrypted=1")
    assert list(rows) == STORES
    assert all(float(column) > 0 for columns in rows.values() for column in columns[:5])
    # Lower bounds hold on any machine, and show that no system bypasses the delay.
    p50 = {name: float(columns[0]) for name, columns in rows.items()}
    assert p50["ours"] >= 10 and min(p50["Redis"], p50["NATS"]) >= 20


def test_grid_flags_a_server_that_does_not_accept_the_load():
    # The writer offers 2.4 Mbit/s, and its reader needs the same again.
    rows = grid("2,1,1000,300,mbit=2", "--server=Redis")
    assert "not accepted" in rows["Redis"][-1] and float(rows["Redis"][0]) > 250


def test_grid_reports_the_catch_up_of_a_paused_reader():
    assert "catch-up" in grid("3,2,100,100,pause=200", "--server=none")["ours"][-1]


def test_catch_up_ends_with_the_last_late_delivery():
    times = [(0, 900), (850, 1010), (1000, 1060), (1100, 1140)]
    writes = [steady.Write(due * steady.MS, [0, at * steady.MS]) for due, at in times]
    assert steady.catch_up_ms(writes, 1000 * steady.MS, rtt_ms=0) == 60
    assert steady.catch_up_ms(writes, 1000 * steady.MS, rtt_ms=20) == 10


def test_only_a_rising_latency_is_a_growing_backlog():
    assert steady.is_growing([n * 10 * steady.MS for n in range(30)])
    assert not steady.is_growing([500 * steady.MS] * 30)


@pytest.mark.parametrize(
    "text", ["5,5", "1,1,8,1", "3,4,8,9", "3,3,8,9,pause=1", "3,1,8,9,rtt=nan", "3,1,8,9,speed=1"]
)
def test_wrong_load_is_named(text):
    with pytest.raises(ValueError, match=text):
        cells.select([text])


def test_every_load_of_the_grid_is_valid():
    assert cells.select([])["5,4,1000,3000,pause=1000"] == cells.Cell(5, 4, 1000, 3000, pause=1000)


def test_member_times_writes_from_when_they_were_due():
    subprocess.run([ROOT / "bindings/go/repo-go", "test", "-C", BENCH / "go", "."], check=True)
