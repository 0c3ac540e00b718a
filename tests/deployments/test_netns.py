"""Clusters of real processes in network namespaces, with faults between them (netns/README.md)."""

import concurrent.futures
import subprocess

import pytest

from lab import require
from support.checkout import IS_BUILT, ROOT
from netns import (
    addresses,
    data,
    joining,
    meshes,
    naming,
    nearby,
    operators,
    recipes,
    scenarios,
    sealing,
)

DEPLOYMENTS = joining.ALL + naming.ALL + nearby.ALL + meshes.ALL + sealing.ALL + operators.ALL


@pytest.fixture(scope="module")
def played(request):
    """The selected scenarios, as futures. Those of a group run at the same time."""
    require("bridge", "nft", "dnsmasq")
    if not IS_BUILT:
        subprocess.run(
            ["cargo", "build", "--locked", "--quiet", "--release", "--example", "netns_peer"],
            cwd=ROOT,
            check=True,
        )
    selected = [
        item.callspec.params["scenario"]
        for item in request.session.items
        if "played" in item.fixturenames
    ]
    futures = {}
    with concurrent.futures.ThreadPoolExecutor(len(selected)) as pool:
        # Those about members come first, because the others keep the processors busy.
        for group in (scenarios.ALL + addresses.ALL, DEPLOYMENTS, recipes.ALL, data.ALL):
            futures.update(
                (scenario, pool.submit(scenario)) for scenario in selected if scenario in group
            )
            concurrent.futures.wait(futures.values())
    return futures


@pytest.mark.parametrize(
    "scenario",
    scenarios.ALL + addresses.ALL + DEPLOYMENTS + recipes.ALL + data.ALL,
    ids=lambda scenario: scenario.__name__,
)
def test_scenario(played, scenario):
    print("\n".join(played[scenario].result().figures))
