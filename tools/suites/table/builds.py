"""The builds that suites share."""

from __future__ import annotations

from ..step import Step
from .parts import (
    BINDGEN,
    BINDINGS,
    CARGO_TEST,
    CLI,
    CORE,
    CSHARP,
    EVERYTHING,
    GO,
    PROTOCOL,
    SIMULATOR,
    computing,
)


def build(name: str, command: str, after: str = "", tools: str = "", reads: str = "") -> Step:
    """`reads` lists the sources of what other suites use. A suite lists its own test programs."""
    return Step(name, command, after, tools, reads, computes=True)


def builds() -> list[Step]:
    """Builds that share one of cargo's directories hold its name, because cargo locks it."""
    csharp = "tests hosting demo peer guest standard"
    peer = "cargo build --locked --release --example netns_peer"
    return [
        computing(build("build", "make library", reads=CORE), "release"),
        computing(build("build-rust", f"{CARGO_TEST} --no-run", reads=f"{CORE} {CLI}"), "debug"),
        build("build-csharp", f"bindings/csharp/build.sh {csharp}", "", "dotnet", CSHARP),
        build("build-go", "bindings/go/test.sh -run '^$'", "build", "go binutils", GO),
        build("build-c", "tests/c/run.sh plain build", "build"),
        build(
            "build-hosts",
            "build/venv/bin/python tests/conformance/build.py",
            "build-go build-csharp build-rust",
            "pytest node",
            f"{BINDINGS} tests/conformance/",
        ),
        computing(
            build("build-protocol", f"cargo test {PROTOCOL} --no-run", reads=SIMULATOR), "sim"
        ),
        computing(build("build-search", "tools/simulate.sh --help", reads=SIMULATOR), "sim"),
        build("build-mono", "bindings/csharp/build.sh mono", "", "dotnet mono", CSHARP),
        build("build-signalr", "bindings/csharp/build.sh signalr", "build-csharp"),
        build("build-replica", "bindings/csharp/build.sh replica", "build-csharp"),
        build("build-valgrind", "tests/c/run.sh valgrind build", "build", "valgrind"),
        build("build-asan", "tests/c/run.sh asan build", "build"),
        build(
            "build-release",
            "build/venv/bin/python tests/compat/checkout.py",
            tools="pytest git",
            reads="tests/compat/checkout.py tests/compat/releases/order.txt",
        ),
        computing(build("build-cli", "make build", "build", reads=CLI), "release"),
        computing(build("build-peer", peer, "build", reads=CORE), "release"),
        build("build-windows", "tests/platforms/run.sh build", "", "windows", f"{CORE} {CLI}"),
        build("build-bindgen", f"{BINDGEN} --no-run", tools="libclang"),
        # Late, because it is the longest build and only one suite waits for it.
        build("build-fuzz", "tests/fuzz/run.sh build", "", "cargo", f"{CORE} tests/sim/"),
        build("build-dist", "make dist", tools="head-commit", reads=EVERYTHING),
    ]
