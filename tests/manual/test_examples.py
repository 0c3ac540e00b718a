"""Each example behaves alike in every language, survives failures and bad values, and leaves."""

from __future__ import annotations

import contextlib
import itertools
import re
import shlex
import signal
import socket
from pathlib import Path

import pytest
from replicas import Service, build
from support.checkout import ROOT
from support.waiting import LIMIT_SECONDS, until, until_equal

from tools.docs.examples import LANGUAGES, PARTIAL, sources

# support.checkout puts the binding on the path.
# isort: split
from cluster_gossip import RequestFailedError

pytestmark = pytest.mark.slow


def stops_while_joining(service: Service, *arguments: str) -> None:
    with socket.socket(type=socket.SOCK_DGRAM) as seed:
        seed.bind(("127.0.0.1", 0))
        seed.settimeout(LIMIT_SECONDS)
        service.start("joining", *arguments, seeds=f"127.0.0.1:{seed.getsockname()[1]}")
        # The second packet is a retry, which gives the program time to start its wait.
        for _ in range(2):
            seed.recv(2048)
        service.stop("joining")


def logs_wrong_type(service: Service, name: str) -> None:
    pattern = re.compile("must be a string|cannot be read as|wrong_?type", re.IGNORECASE)
    until(f"{name} logs the bad value", lambda: pattern.search(service.output(name)))


def state(service: Service) -> None:
    service.witness.set("region", 80)
    for name in "ab":
        service.start(name, f"zone-{name}")
    service.prints("a", "b runs in zone-b\n")
    service.prints("b", "a runs in zone-a\n")
    logs_wrong_type(service, "a")
    service.witness.set("region", "north")
    service.prints("a", "witness runs in north\n")
    service.terminate("b", signal.SIGINT)
    service.prints("a", "b is gone\n")
    service.terminate("a")


def flags(service: Service) -> None:
    def shows(name: str, value: str) -> None:
        def last_value() -> list[str]:
            return re.findall(r"checkout is (\w+)", service.output(name))[-1:]

        until_equal(f"the flag of {name}", last_value, [value])

    service.start("a")
    shows("a", "off")
    service.witness.share("flags/checkout", True)
    shows("a", "on")
    # The default of a new replica must not undo the change.
    service.start("b")
    shows("b", "on")
    service.witness.share("flags/checkout", "ture")
    service.prints("a", '"flags/checkout" is ignored')
    until("check shows the mistake", lambda: "shared_value" in service.check())
    shows("a", "on")
    service.witness.share("flags/checkout", 0)
    shows("a", "off")
    service.witness.share("flags/checkout", True)
    shows("a", "on")
    service.witness.unshare("flags/checkout")
    shows("a", "off")
    service.terminate("b", signal.SIGHUP)
    service.terminate("a")
    stops_while_joining(service)


def cron(service: Service) -> None:
    def last_term() -> int:
        lines = service.read("out/reports").splitlines()
        return max((int(line.split()[-1]) for line in lines), default=0)

    for name in "ab":
        service.start(name, "out/reports")

    # The output directory does not exist yet.
    until("both have failed", lambda: all("is retried" in service.output(it) for it in "ab"))
    until("check shows the failure", lambda: "schedule_failing" in service.check())
    (service.folder / "out").mkdir()
    first = until("the job runs", last_term)

    service.terminate(until("the leader is known", lambda: service.witness.leader("reports")).id)
    until("the other replica takes over", lambda: last_term() > first)
    # The first report covers the slots that failed, and no report leaves a gap.
    spans = re.findall(r"from (\d+) to (\d+)", service.read("out/reports"))
    assert int(spans[0][1]) - int(spans[0][0]) > 1, spans
    assert all(since <= slot for (_, slot), (since, _) in itertools.pairwise(spans)), spans

    [last] = service.replicas
    failures = service.output(last).count("is retried")
    (service.folder / "out").rename(service.folder / "moved")
    until("it backs off", lambda: service.output(last).count("is retried") > failures)
    service.terminate(last)


def messages(service: Service) -> None:
    service.start("a", "hello")
    service.prints("a", "a says hello\n")
    service.witness.send("news", 7)
    logs_wrong_type(service, "a")
    service.start("b", "good morning")
    service.prints("a", "b says good morning\n")
    service.terminate("a")
    stops_while_joining(service, "hello")


def request(service: Service) -> None:
    service.start("a")
    service.prints("a", "a replied 49\n")
    for bad in ("seven", 2**40):
        with pytest.raises(RequestFailedError):
            service.witness.request("square", bad, timeout=LIMIT_SECONDS)
    assert service.witness.request("square", -12, timeout=LIMIT_SECONDS).value == 144
    service.terminate("a")
    stops_while_joining(service)
    # An observer cannot handle requests, so the program fails after it has opened its node.
    assert service.start("observer", observer="on").wait(LIMIT_SECONDS) != 0
    service.prints("observer", "observer")


def shutdown(service: Service) -> None:
    witness = service.witness
    service.start("a", "orders", leave_timeout="30s")
    service.start("full", "/dev/full")
    until("both listen", lambda: len(witness.listeners("orders")) == 2)
    # The replica with a full disk still answers the second request.
    for _ in range(2):
        with pytest.raises(RequestFailedError):
            witness.request("orders", "tea", to="full", timeout=LIMIT_SECONDS)
    with pytest.raises(RequestFailedError):
        witness.request("orders", 7, to="a", timeout=LIMIT_SECONDS)
    assert witness.request("orders", "tea", to="a", timeout=LIMIT_SECONDS).value == "saved"

    backlog = [f"order {number}" for number in range(5)]
    for order in backlog:
        witness.send("orders", order, to="a")
    witness.wait_sent(LIMIT_SECONDS)
    service.terminate("a")
    assert service.read("orders").splitlines() == ["tea", *backlog]
    assert "stopped" in service.output("a").splitlines()


SCENARIOS = {it.__name__: it for it in (state, flags, cron, messages, request, shutdown)}
PROGRAMS = [
    pytest.param(name, sources(name, language)[0], id=f"{name}-{language}")
    for name in SCENARIOS
    for language in LANGUAGES
]
PROGRAMS.append(pytest.param("cron", ROOT / "examples/cron/with_asyncio.py", id="cron-asyncio"))


@pytest.mark.parametrize(("name", "source"), PROGRAMS)
def test_example_passes_its_scenario(name: str, source: Path, tmp_path: Path) -> None:
    with contextlib.ExitStack() as stack:
        SCENARIOS[name](Service(stack, tmp_path, build(source, tmp_path)))


def test_heartbeat_programs_form_one_cluster(tmp_path: Path) -> None:
    actors = {"python": ("user", "12"), "go": ("order", "7"), "csharp": ("cart", "3")}
    with contextlib.ExitStack() as stack:
        service = Service(stack, tmp_path, "")
        for language in PARTIAL["heartbeat"]:
            service.command = shlex.split(build(sources("heartbeat", language)[0], tmp_path))
            service.start(language, *actors[language])
        for language in actors:
            service.prints(language, "(csharp, cart, 3) (go, order, 7) (python, user, 12)\n")
        service.terminate("go", signal.SIGINT)
        service.terminate("csharp", signal.SIGINT)

        def last_line() -> list[str]:
            return service.read("python.out").splitlines()[-1:]

        until_equal("Python's last line", last_line, ["(python, user, 12)"])
        service.terminate("python", signal.SIGINT)
