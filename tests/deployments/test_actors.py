"""The providers with the real Proto.Actor, in network namespaces (netns/README.md).

The members are Go programs. ACTORS_MEMBER names the command of another member program, and
ACTORS_RESTARTS sets the number of crashes in quick_restarts.
"""

import concurrent.futures
import os
import shlex
import subprocess

import pytest
from lab import UnavailableError, require
from netns import actors
from netns.cluster import BUILD
from support.checkout import ROOT

# Scenarios at the same time. More would starve each other on two cores.
PARALLEL = 4


def member_program():
    if command := os.environ.get("ACTORS_MEMBER"):
        return shlex.split(command)
    program = BUILD / "actors_member"
    build = ["build", "-C", "bindings/go/protoactor", "-o", program, "./internal/member"]
    subprocess.run([ROOT / "bindings/go/repo-go", *build], cwd=ROOT, check=True)
    return [str(program)]


@pytest.fixture(scope="module")
def acted(request):
    """The selected scenarios, as futures."""
    try:
        require("bridge", "nft")
    except UnavailableError as error:
        assert "ACTORS_MEMBER" not in os.environ, error
        raise
    program = member_program()
    selected = [
        item.callspec.params["scenario"]
        for item in request.session.items
        if "acted" in item.fixturenames
    ]
    with concurrent.futures.ThreadPoolExecutor(PARALLEL) as pool:
        return {scenario: pool.submit(scenario, program) for scenario in selected}


@pytest.mark.parametrize("scenario", actors.ALL, ids=lambda scenario: scenario.__name__)
def test_scenario(acted, scenario):
    print("\n".join(acted[scenario].result().figures))
