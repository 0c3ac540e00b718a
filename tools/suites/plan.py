"""Decides which steps must run, and records their results for the next run."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

from toolchain import catalog

from . import store
from .inputs import Sources
from .step import Step
from .store import Record, Store

SETUP = "setup-"


def with_needed(names: Sequence[str], steps: Sequence[Step]) -> list[Step]:
    """The steps of these names and all steps that they need, in the order of `steps`."""
    by_name = {step.name: step for step in steps}
    wanted, unvisited = set(), list(names)
    while unvisited:
        if (name := unvisited.pop()) not in wanted:
            wanted.add(name)
            unvisited += by_name[name].after.split()
    return [step for step in steps if step.name in wanted]


def tools_of(steps: Sequence[Step]) -> list[str]:
    return catalog.expand(name for step in steps for name in step.tools.split())


class Plan:
    def __init__(
        self, steps: Sequence[Step], sources: Sources, results: Store, env: Mapping[str, str]
    ) -> None:
        self.steps, self.sources, self.results, self.env = steps, sources, results, env
        names = catalog.expand(["build", *tools_of(steps)])
        with ThreadPoolExecutor() as pool:
            found = pool.map(lambda name: catalog.tool(name).version(), names)
            self.versions = dict(zip(names, found))

    def key(self, suite: Step) -> str:
        steps = with_needed([suite.name], self.steps)
        versions = {
            name: self.versions[name] for name in catalog.expand(["build"]) + tools_of(steps)
        }
        return store.key(steps, self.sources, versions, self.env)

    def reusable(self) -> dict[str, Record]:
        """The suites that have passed with the current inputs."""
        suites = [step for step in self.steps if step.count]
        records = {step.name: self.results.read(step.name, self.key(step)) for step in suites}
        return {name: record for name, record in records.items() if record.passed}

    def steps_for(self, names: Sequence[str]) -> list[Step]:
        """The steps that run these suites, including those that install their missing tools."""

        def setups(tools: Sequence[str]) -> list[str]:
            return [SETUP + name for name in tools if self.versions[name] is None]

        steps = with_needed(names, self.steps)
        installs = [
            Step(
                SETUP + name,
                f"tools/setup.sh {name}",
                after=" ".join(setups(catalog.expand([name])[:-1])),
                holds="setup",
                is_optional=True,
            )
            for name in tools_of(steps)
            if self.versions[name] is None
        ]
        return installs + [
            replace(step, after=" ".join([step.after, *setups(tools_of([step]))])) for step in steps
        ]

    def installed(self, setup: Step) -> None:
        name = setup.name.removeprefix(SETUP)
        self.versions[name] = catalog.tool(name).version()

    def changed(self, suite: Step) -> list[str]:
        """The inputs of a suite that have changed during this run."""
        steps = with_needed([suite.name], self.steps)
        return self.sources.changed(" ".join(step.reads for step in steps))

    def record(self, suite: Step, passed: int) -> Record:
        return self.results.write(suite.name, self.key(suite), passed)
