"""The levels, the groups of source files, and the common forms of steps."""

from __future__ import annotations

import enum
from dataclasses import replace
from pathlib import Path

from ..counts import cargo, closing_line, pytest
from ..step import Step


class Level(enum.IntEnum):
    FAST = enum.auto()
    FULL = enum.auto()
    RELEASE = enum.auto()


# The sources of each part of the product.
# Cargo merges the features that the workspace's packages ask for, so their manifests count too.
MANIFESTS = "Cargo.toml Cargo.lock cli/Cargo.toml examples/demo/Cargo.toml"
CORE = f"src/ proto/ include/ bindings/c/ build.rs {MANIFESTS}"
CLI = "cli/src/"
CPP = "bindings/cpp/ include/"
CSHARP = "bindings/csharp/ClusterGossip* bindings/csharp/build.sh bindings/csharp/Directory.*"
GO = "bindings/go/ include/"
NODE = "bindings/node/lib/ bindings/node/bin/ package.json"
PYTHON = "bindings/python/src/"
BINDINGS = f"{CPP} {CSHARP} {GO} {NODE} {PYTHON}"
SIMULATOR = f"{CORE} tests/sim/ tools/simulate.sh tools/sim/simulate/"
DOCS = "*.md docs/"
HARNESS = f"{PYTHON} conftest.py pyproject.toml tests/support/ tests/lab/"
EVERYTHING = "*"

PYTEST = "-m pytest -q -p no:cacheprovider -rfEs --durations=10"
PASSED = "echo 1 passed, 0 failed, 0 skipped"
CARGO_TEST = (
    "cargo test --locked --no-fail-fast --workspace --exclude cluster-gossip-capi"
    " --exclude gossip-simulate --exclude gossip-protocol-tests"
)
BINDGEN = "cargo test --locked --manifest-path tests/bindgen/Cargo.toml --target-dir build/bindgen"
PROTOCOL = "--locked --profile sim -p gossip-protocol-tests"


def shards(count: int, suite: Step) -> list[Step]:
    """Splits a suite that reads TEST_SHARD."""
    return [
        replace(suite, name=f"{suite.name}.{k}", command=f"TEST_SHARD={k}/{count} {suite.command}")
        for k in range(1, count + 1)
    ]


def python(name: str, files: str, after: str, tools: str = "", reads: str = "") -> Step:
    """A pytest suite. It also reads the helper modules and data next to its files."""
    directories = " ".join(f"{Path(file).parent}/" for file in files.split())
    return Step(
        name,
        f"build/venv/bin/python {PYTEST} -m \"$([[ $TEST_ALL ]] || echo 'not slow')\" {files}",
        after,
        f"pytest {tools}",
        f"{files} {directories} {HARNESS} {reads}",
        pytest,
    )


def script(name: str, command: str, after: str = "", tools: str = "", reads: str = "") -> Step:
    """A suite whose last line is its count."""
    return Step(name, command, after, tools, reads, closing_line)


def computing(step: Step, holds: str = "") -> Step:
    return replace(step, computes=True, holds=holds)


def simulations(name: str, reason: str) -> Step:
    """The protocol tests with `#[ignore = reason]`. Those of "slow" include the fast tests."""
    command = f"tools/suites/cargo-shard.sh '{PROTOCOL}' {reason}"
    return computing(Step(name, command, "build-protocol", "", "tests/protocol/", cargo))


def c_suite(name: str, mode: str, after: str) -> Step:
    reads = f"{CPP} bindings/cpp/README.md tests/c/ tests/edge-cases.txt examples/demo/"
    reads += " tests/conformance/ tests/support/ tests/lab/"
    return script(name, f"tests/c/run.sh {mode}", after, reads=reads)
