"""`cluster-gossip lead` as a supervisor: wrappers, graceful stops, terminals, crontabs, Celery."""

from __future__ import annotations

import contextlib
import os
import select
import shlex
import signal
import subprocess
import sys
import termios
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from support.checkout import ROOT
from support.ports import free_ports
from support.waiting import LIMIT_SECONDS, until

# support.checkout puts the binding on the path.
# isort: split
from cluster_gossip import Node

CLI = str(ROOT / "target" / "release" / "cluster-gossip")
CELERY = ROOT / "build" / "venv-servers" / "bin" / "celery"
pytestmark = pytest.mark.slow

# Records its signals, and runs until the file `finish` exists.
WORKER = """
import os, signal, time
def note(name, text):
    with open(name, "a") as file:
        print(text, file=file)
for each in signal.SIGTERM, signal.SIGINT, signal.SIGHUP:
    signal.signal(each, lambda number, _: note("signals", signal.Signals(number).name))
note("pids", os.getpid())
while not os.path.exists("finish"):
    time.sleep(0.01)
note("finished", "yes")
"""
WORK = f"{sys.executable} -S worker.py"
# Like npm, it forwards SIGTERM only to its shell, and then waits for the end of the output.
RUNNER = f"""
import signal, subprocess
signal.signal(signal.SIGTERM, lambda *_: shell.terminate())
shell = subprocess.Popen("{WORK}; true", shell=True, stdout=subprocess.PIPE)
shell.communicate()
"""
WRAPPERS = {
    "exec": f"exec {WORK}",
    "shell": f"{WORK}; true",
    "nested shells": f"bash -c 'trap : TERM; {WORK}; true'; true",
    "setsid": f"setsid {WORK}; true",
    "double fork": f"(setsid env -i {WORK} &); exec sleep 300",
    "flock": f"exec flock lock {WORK}",
    "deaf parent": f"trap '' TERM; exec flock lock {WORK}",
    "script runner": f"exec {sys.executable} -c '{RUNNER}'",
}
# These wrappers send signals of their own.
SIGNALING = {"timeout": f"timeout 300 {WORK}; true"}
if os.geteuid() == 0:
    SIGNALING["su"] = f"exec su -c '{WORK}; true'"


def state(pid: int) -> str:
    try:
        return Path(f"/proc/{pid}/stat").read_text().rsplit(") ", 1)[1][0]
    except OSError:
        return "Z"


def is_gone(pid: int) -> bool:
    return state(pid) == "Z"


def family(pid: int) -> list[int]:
    """A process and its descendants, parents first."""
    found = subprocess.run(["pgrep", "-P", str(pid)], capture_output=True, check=False).stdout
    return [pid, *(each for child in found.split() for each in family(int(child)))]


class Site:
    """A seed node, and the directory in which programs run."""

    def __init__(self, node: Node, folder: Path) -> None:
        self.node, self.folder = node, folder
        self.cli = f"{CLI} -a {node.address} -o bind=127.0.0.1:0"
        self.started: list[subprocess.Popen[bytes]] = []
        (folder / "worker.py").write_text(WORKER)

    def start(self, line: str, **streams: Any) -> subprocess.Popen[bytes]:
        with (self.folder / "log").open("a") as log:
            streams = {"stdin": subprocess.DEVNULL, "stderr": log, **streams}
            self.started.append(subprocess.Popen(shlex.split(line), cwd=self.folder, **streams))
        return self.started[-1]

    def lead(self, script: str, options: str = "", **streams: Any) -> subprocess.Popen[bytes]:
        # Without a vote, the first term does not wait for a lease.
        options += "" if "--quorum " in options else " --quorum 0"
        options += "" if "--lease " in options else " --lease 60s"
        return self.start(
            f"{self.cli} lead job {options} -- sh -c {shlex.quote(script)}", **streams
        )

    def read(self, name: str) -> str:
        path = self.folder / name
        return path.read_text() if path.exists() else ""

    def expect(self, name: str, text: str, count: int = 1) -> None:
        until(f"{name} has {text!r}", lambda: self.read(name).count(text) >= count)

    def worker(self, number: int = 1) -> int:
        self.expect("pids", "\n", number)
        return int(self.read("pids").split()[number - 1])

    def touch(self, name: str) -> None:
        (self.folder / name).touch()


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    with Node(bind="127.0.0.1:0") as node:
        site = Site(node, tmp_path)
        yield site
        site.touch("finish")
        for process in site.started:
            process.kill()
            process.wait()
        print(site.read("log"))


@pytest.mark.parametrize("wrapper", ["setsid", "double fork", *SIGNALING])
@pytest.mark.parametrize("fault", ["kill", "kill guard", "pause", "stop timeout"])
def test_no_descendant_survives(site: Site, wrapper: str, fault: str) -> None:
    options = "--lease 2s" if fault == "pause" else "--stop-timeout 200ms"
    lead = site.lead((WRAPPERS | SIGNALING)[wrapper], options)
    worker = site.worker()
    _, *descendants = family(lead.pid)
    number = {"pause": signal.SIGSTOP, "stop timeout": signal.SIGTERM}.get(fault, signal.SIGKILL)
    os.kill(descendants[0] if fault == "kill guard" else lead.pid, number)
    if fault in ("kill guard", "stop timeout"):
        lead.wait(LIMIT_SECONDS)
        assert is_gone(worker)
    until("all processes are gone", lambda: all(map(is_gone, [worker, *descendants])))


@pytest.mark.parametrize("wrapper", WRAPPERS)
@pytest.mark.parametrize("sender", ["kill", "systemd", "by executable"])
def test_graceful_stop_signals_once_and_holds_the_lease(
    site: Site, wrapper: str, sender: str
) -> None:
    lead = site.lead(WRAPPERS[wrapper])
    site.worker()
    for pid in family(lead.pid)[: {"kill": 1, "by executable": 2, "systemd": None}[sender]]:
        os.kill(pid, signal.SIGTERM)
    site.expect("signals", "SIGTERM")
    time.sleep(1.5)  # longer than leftover processes get
    assert site.node.leader("job") is not None
    site.touch("finish")
    lead.wait(LIMIT_SECONDS)
    assert (site.read("signals"), site.read("finished")) == ("SIGTERM\n", "yes\n")


@pytest.mark.parametrize(("mode", "signals"), [("main", ""), ("all", "SIGTERM\n")])
def test_stop_mode_selects_the_recipients(site: Site, mode: str, signals: str) -> None:
    script = f"trap 'sleep 1; touch finish' TERM; flock lock {WORK} & wait; wait"
    lead = site.lead(script, f"--stop-mode {mode}")
    site.worker()
    lead.terminate()
    lead.wait(LIMIT_SECONDS)
    assert site.read("signals") == signals


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_leftover_that_ignores_signals_does_not_block_a_stop(site: Site, number: int) -> None:
    lead = site.lead("sh -c 'trap \"\" TERM; echo $$ >pids; exec sleep 300' & wait")
    leftover = site.worker()
    lead.send_signal(number)
    assert lead.wait(LIMIT_SECONDS) == 128 + number
    assert is_gone(leftover)


def test_daemon_is_supervised_only_with_forking(site: Site) -> None:
    script = f"rm -f pids; setsid {WORK} & until [ -s pids ]; do sleep 0.05; done"
    assert site.lead(script).wait(LIMIT_SECONDS) == 0
    assert is_gone(site.worker())
    assert "--forking" in site.read("log")
    lead = site.lead(script + "; echo >forked", "--forking")
    site.expect("forked", "\n")
    time.sleep(1.5)
    site.touch("finish")
    assert (lead.wait(LIMIT_SECONDS), site.read("finished")) == (0, "yes\n")


@pytest.mark.parametrize("ending", ["exit", "terminate", "kill", "kill guard"])
def test_keep_daemons_spares_only_other_sessions(site: Site, ending: str) -> None:
    script = f"setsid {WORK} & sleep 300 & echo $! >child; until [ -e exit ]; do sleep 0.05; done"
    lead = site.lead(script, "--keep-daemons")
    daemon = site.worker()
    site.expect("child", "\n")
    if ending == "exit":
        site.touch("exit")
    elif ending == "kill guard":
        os.kill(family(lead.pid)[1], signal.SIGKILL)
    else:
        lead.send_signal(signal.SIGTERM if ending == "terminate" else signal.SIGKILL)
    lead.wait(LIMIT_SECONDS)
    until("the child is gone", lambda: is_gone(int(site.read("child"))))
    assert not is_gone(daemon)
    site.touch("finish")
    site.expect("finished", "yes")
    assert site.read("signals") == ""


def test_stop_that_waits_for_unsignaled_children_names_the_options(site: Site) -> None:
    lead = site.lead(f"trap : TERM; {WORK}; true", "--stop-mode main")
    site.worker()
    lead.terminate()
    site.expect("log", "--stop-timeout to limit the wait, or --stop-mode all")
    site.touch("finish")
    assert lead.wait(LIMIT_SECONDS) == 0


def test_full_log_pipe_blocks_nothing(site: Site) -> None:
    reader, writer = os.pipe()
    os.set_blocking(writer, False)
    with contextlib.suppress(BlockingIOError):
        while True:
            os.write(writer, b"." * 512)
    os.set_blocking(writer, True)
    assert site.lead("exit 7", "-o log_level=debug", stderr=writer).wait(LIMIT_SECONDS) == 7
    os.close(reader)
    os.close(writer)


def test_pauses_of_half_a_lease_are_survived(site: Site) -> None:
    lead = site.lead(WORK, "--quorum 1 --lease 6s")
    worker = site.worker()
    for since_renewal in 0.5, 1.5:
        time.sleep(since_renewal)
        lead.send_signal(signal.SIGSTOP)
        time.sleep(3)
        lead.send_signal(signal.SIGCONT)
    time.sleep(1)
    assert (is_gone(worker), site.read("signals")) == (False, "")


@pytest.mark.parametrize("failure", ["exit 1", "setsid sleep 300 & echo $! >>checks; wait"])
def test_unhealthy_program_is_replaced(site: Site, failure: str) -> None:
    check = f"echo $LEADER_PID >>checked; if [ -e sick ]; then {failure}; fi"
    health = f"--health-cmd '{check}' --health-interval 100ms --health-timeout 1s"
    site.lead(f"exec {WORK}", f"--lease 3s {health}")
    worker = site.worker()
    standby = site.lead("echo $$ >>pids; exec sleep 300", "--lease 3s")
    site.expect("checked", f"{worker}\n", 4)
    assert site.read("signals") == ""
    site.touch("sick")
    # A standby that is starved of CPU misses its turn, and gets another after the next failure.
    until(
        "the standby runs the job",
        lambda: int(site.read("pids").split()[-1]) in family(standby.pid),
    )
    assert all(is_gone(int(pid)) for pid in [worker, *site.read("checks").split()])
    site.expect("log", "unhealthy: ")
    started = len(site.read("pids").split())
    standby.terminate()
    site.worker(started + 1)


def test_failed_checks_do_not_count_during_the_start_period(site: Site) -> None:
    health = "--health-cmd 'echo >>checked; rm ready' --health-interval 50ms"
    lead = site.lead("sleep 300", f"--once {health} --health-start-period 1h")
    site.expect("checked", "\n", 5)
    site.touch("ready")
    assert lead.wait(LIMIT_SECONDS) == 4


@pytest.mark.parametrize("quorum", ["auto", "2"])
@pytest.mark.parametrize("seconds", [0, 4])
def test_three_crontabs_run_the_job_once_each_time(site: Site, quorum: str, seconds: int) -> None:
    options = f"--quorum {quorum} --lease 3s --once --skip-status 75"
    for count in 1, 2:
        leads = [site.lead(f"sleep {seconds}; echo >>runs", options) for _ in range(3)]
        assert sorted(lead.wait(LIMIT_SECONDS) for lead in leads) == [0, 75, 75]
        assert site.read("runs") == "\n" * count


def test_once_gives_up_without_a_quorum(site: Site) -> None:
    lead = site.lead("true", "--quorum 2 --lease 500ms --once --timeout 3")
    assert lead.wait(LIMIT_SECONDS) == 4
    assert "no leader was elected" in site.read("log")


@pytest.mark.parametrize("quorum", ["0", "auto"])
def test_program_runs_again_after_a_ban(site: Site, quorum: str) -> None:
    site.lead(WORK, f"-o id=x --quorum {quorum} --lease 3s")
    worker = site.worker()
    site.node.ban("x")
    site.expect("log", "lost: this member is banned")
    assert is_gone(worker)
    site.node.unban("x")
    site.worker(2)


def test_late_seed_is_awaited_unless_a_timeout_is_given(site: Site) -> None:
    address = f"127.0.0.1:{free_ports()}"
    (site.folder / "service.conf").write_text(f"bind={address}")
    site.cli = f"{CLI} --config service.conf"
    patient, stopped = site.lead("exit 7"), site.lead("exit 7")
    assert site.lead("true", "--timeout 1").wait(LIMIT_SECONDS) == 3
    site.expect("log", f"-o bind={address}")
    site.expect("log", "retrying", 2)
    site.expect("log", "pass --timeout to exit", 2)
    stopped.terminate()
    assert stopped.wait(LIMIT_SECONDS) == 0
    with Node(bind=address, cluster="late"):
        assert patient.wait(LIMIT_SECONDS) == 7


def test_check_reports_an_election_that_has_lost_its_voters(site: Site) -> None:
    leads = [site.lead(WORK, "--quorum auto --lease 2s") for _ in range(3)]
    site.worker()
    time.sleep(2)  # lets a late candidate become a voter
    for lead in leads[1:]:
        lead.send_signal(signal.SIGSTOP)
    check = shlex.split(f"{site.cli} --timeout 3 check")
    until(
        "`check` reports no leader",
        lambda: b"leaderless: " in subprocess.run(check, capture_output=True, check=False).stdout,
    )


TASKS = """
import os, pathlib, time
from celery import Celery
app = Celery(broker="filesystem://")
app.conf.broker_transport_options = {"data_folder_in": "queue", "data_folder_out": "queue"}

@app.task
def work():
    pathlib.Path("pids").write_text(f"{os.getpid()}\\n")
    while not os.path.exists("finish"):
        time.sleep(0.05)
    pathlib.Path("finished").write_text("yes")
"""


@pytest.mark.parametrize("script", ["exec {}", "{}; true"])
def test_celery_finishes_its_task_before_the_successor_starts(site: Site, script: str) -> None:
    (site.folder / "tasks.py").write_text(TASKS)
    (site.folder / "queue").mkdir()
    site.start(f"{CELERY} -A tasks call tasks.work")
    # With this broker, a larger pool can deadlock in Celery's shutdown: billiard 4.3 sends one stop
    # message per entry of its process list, while another thread removes the exited processes.
    worker, options = f"{CELERY} -A tasks worker --concurrency 1 >&2", "--quorum auto --lease 3s"
    lead = site.lead(script.format(worker), options)
    site.worker()
    processes = family(lead.pid)
    successor = site.lead("test -e finished", options)
    lead.terminate()
    site.expect("log", "Warm shutdown")
    time.sleep(4)  # longer than the lease
    site.touch("finish")
    assert successor.wait(LIMIT_SECONDS) == 0
    until("all processes are gone", lambda: all(map(is_gone, processes)))


class Terminal:
    """A pseudoterminal that runs an interactive shell, or another session leader."""

    def __init__(self, site: Site, command: str = "bash --norc --noediting +o history -i") -> None:
        self.fd, tty = os.openpty()
        line = f"env --default-signal setsid --ctty {command}"
        self.leader = site.start(line, stdin=tty, stdout=tty, stderr=tty)
        os.close(tty)
        self.unread = ""

    def type(self, text: str) -> None:
        os.write(self.fd, text.encode())

    def expect(self, text: str) -> None:
        while text not in self.unread:
            assert select.select([self.fd], [], [], LIMIT_SECONDS)[0], self.unread
            self.unread += os.read(self.fd, 4096).decode()
        self.unread = self.unread.split(text, 1)[1]

    def close(self) -> None:
        os.close(self.fd)


def prompting(site: Site) -> str:
    script = 'stty -echo; echo $$ >>pids; while read -r word; do echo "got $word"; done'
    (site.folder / "prompt").write_text(script)
    return f"{site.cli} lead job --quorum 0 --lease 60s -- sh prompt"


@pytest.mark.parametrize("line", ["{}", "{} | cat", "sh -c '{}; true'", "stty tostop; {}"])
def test_program_prompts_and_obeys_job_control(site: Site, line: str) -> None:
    with contextlib.closing(Terminal(site)) as terminal:
        terminal.type(line.format(prompting(site)) + "\n")
        program = site.worker()
        terminal.type("one\n")
        terminal.expect("got one")
        terminal.type("\x1a")
        terminal.expect("Stopped")
        assert state(program) == "T"
        terminal.type("fg\ntwo\n")
        terminal.expect("got two")
        terminal.type("\x03")
        until("the program is gone", lambda: is_gone(program))
        terminal.type("echo status $?\n")
        terminal.expect("status 130")
        until("the job has no leader", lambda: site.node.leader("job") is None)
        assert termios.tcgetattr(terminal.fd)[3] & termios.ECHO


def test_ctrl_z_without_a_shell_does_not_freeze_the_program(site: Site) -> None:
    with contextlib.closing(Terminal(site, prompting(site))) as terminal:
        site.worker()
        terminal.type("\x1aone\n")
        terminal.expect("got one")


def test_calling_script_gets_the_terminal_back(site: Site) -> None:
    script = f"sh -c '{prompting(site)}; read -r word; echo then $word; read -r word'"
    with contextlib.closing(Terminal(site, script)) as terminal:
        site.worker()
        terminal.type("\x04one\n")
        terminal.expect("then one")


DEAF_TO_SIGHUP = (
    "lead job --quorum 0 --lease 60s -- sh -c 'trap \"\" HUP; echo $$ >pids; sleep 300'"
)


@pytest.mark.parametrize("command", ["agent", DEAF_TO_SIGHUP], ids=["agent", "lead"])
@pytest.mark.parametrize("shell", ["bash --norc +o history -i", "sh -i", None])
def test_closing_the_terminal_stops_the_command(
    site: Site, command: str, shell: str | None
) -> None:
    line = f"{site.cli} {command}"
    with contextlib.closing(Terminal(site, shell or line)) as terminal:
        terminal.type(line + "\n")
        terminal.expect("synced: ") if command == "agent" else site.worker()
        processes = family(terminal.leader.pid)
    until("all processes are gone", lambda: all(map(is_gone, processes)))


@pytest.mark.parametrize("line", ["nohup {} &", "{} & disown;"])
def test_detached_lead_outlives_its_terminal(site: Site, line: str) -> None:
    with contextlib.closing(Terminal(site)) as terminal:
        lead = f"{site.cli} lead job --quorum 0 --lease 60s -- {WORK}"
        terminal.type(line.format(lead) + " echo $! >lead\n")
        site.worker()
    time.sleep(2)
    os.kill(int(site.read("lead")), signal.SIGHUP)
    time.sleep(1)
    assert site.read("signals") == ("" if "nohup" in line else "SIGHUP\n")
    assert not is_gone(site.worker())


# Without its own /proc, lead falls back to process groups, as it does on macOS.
@pytest.mark.parametrize("proc", ["--mount-proc", ""])
def test_lead_stops_gracefully_as_pid_1(site: Site, proc: str) -> None:
    site.cli = f"unshare --map-root-user --pid --kill-child {proc} {site.cli}"
    container = site.lead(WRAPPERS["shell"])
    site.worker()
    os.kill(family(container.pid)[1], signal.SIGTERM)
    site.expect("signals", "SIGTERM")
    time.sleep(1.5)
    site.touch("finish")
    assert container.wait(LIMIT_SECONDS) == 128 + signal.SIGTERM
    assert (site.read("signals"), site.read("finished")) == ("SIGTERM\n", "yes\n")


def test_program_inherits_descriptors_but_none_of_lead(site: Site) -> None:
    site.cli = f"sh -c 'exec \"$@\" 7>seven' sh {site.cli}"
    assert site.lead("exec >&7; ls /proc/$$/fd; true").wait(LIMIT_SECONDS) == 0
    assert site.read("seven").split() == ["0", "1", "2", "7"]
