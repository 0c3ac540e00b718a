"""The builds and suites of `make test` and `make test-all`.

`make test-all` runs the same suites without their filters, and some more. So a test that the gate
leaves out cannot get lost. Scripts have their filter inside, and read TEST_ALL.
"""

from __future__ import annotations

from .counts import cargo, closing_line, mypy, pytest
from .schedule import Step

PYTHON = "build/venv/bin/python"
PROGRAMS = "--lib --bins --test api --test repo --test command"
BINDGEN = "cargo test --locked --manifest-path tests/bindgen/Cargo.toml --target-dir build/bindgen"


def unoptimised(everything: bool) -> str:
    """Only the simulator's tests need optimisation. All others build much faster without."""
    packages = "--workspace --exclude gossip-simulate --exclude cluster-gossip-capi"
    features = " --features gossip-generate/proto" if everything else ""
    return f"cargo test --locked --no-fail-fast {packages}{features}"


def protocol(everything: bool) -> str:
    """The gate reuses the optimized library. `make test-all` also checks the assertions."""
    build = "--profile checked -p gossip-protocol-tests" if everything else "--release"
    return f"cargo test --locked {build} --test protocol"


def builds(everything: bool) -> list[Step]:
    """Those of cargo come first, because most other steps follow them."""
    debug = unoptimised(everything)
    csharp = "tests hosting demo peer guest standard" + (" mono" if everything else "")
    return [
        Step("setup", f"tools/setup.sh {'test-all' if everything else 'test'}"),
        Step("build", "make library", computes=True, holds="release"),
        Step("build-rust", f"{debug} {PROGRAMS} --no-run", computes=True, holds="debug"),
        Step("build-csharp", f"bindings/csharp/build.sh {csharp}", "setup", computes=True),
        Step("build-go", "bindings/go/test.sh -run '^$'", "setup build", computes=True),
        Step("build-c", "tests/c/run.sh plain build", "setup build", computes=True),
        Step(
            "build-hosts",
            f"{PYTHON} tests/conformance/build.py",
            "setup build build-csharp",
            computes=True,
            holds="release",
        ),
        Step(
            "build-protocol",
            f"{protocol(everything)} --no-run",
            "build",
            computes=True,
            holds="release",
        ),
        Step("build-valgrind", "tests/c/run.sh valgrind build", "setup build", computes=True),
        Step("build-asan", "tests/c/run.sh asan build", "setup build", computes=True),
        Step("build-fuzz", "tests/fuzz/run.sh build", "setup", computes=True),
        Step("build-releases", f"{PYTHON} tests/compat/checkout.py", "setup", computes=True),
        Step("build-cli", "make build", "build", computes=True, holds="release"),
        Step(
            "build-examples",
            "cargo build --locked --example={state,flags,cron,messages,request,shutdown}",
            "build-rust",
            computes=True,
            holds="debug",
        ),
        Step("build-windows", "tests/platforms/run.sh build", "setup", computes=True),
        Step("build-bindgen", f"{BINDGEN} --no-run", "setup", computes=True),
    ]


def suites(everything: bool) -> list[Step]:
    """Long ones come first, so that no long one runs alone at the end."""
    debug = unoptimised(everything)
    ignored = "--include-ignored" if everything else ""
    releases = "build-releases" if everything else ""
    marks = "" if everything else "-m 'not slow'"

    def python(name: str, arguments: str, after: str = "build-hosts", holds: str = "") -> Step:
        command = f"{PYTHON} -m pytest -q -p no:cacheprovider -rfEs --durations=10 {marks}"
        return Step(name, f"{command} {arguments}", after, pytest, holds=holds)

    gate = [
        # Cargo locks its folder only to see that all is built, so linters can run beside the tests.
        Step(
            "rust", f"{debug} {PROGRAMS} -- --test-threads 4 {ignored}", "setup build-rust", cargo
        ),
        python("python", "bindings/python/tests", "setup build"),
        Step("csharp", "bindings/csharp/test.sh", "build build-csharp", closing_line),
        Step("c-plain", "tests/c/run.sh plain", "build-c", closing_line),
        Step("go", "bindings/go/test.sh", "build-go", closing_line),
        Step("node", "bindings/node/test.sh", "setup build", closing_line),
        python("node-guide", "tests/manual/test_node_guide.py", "setup build"),
        python("scenario", "tests/conformance/test_scenario.py"),
        python("mixed", "tests/conformance/test_mixed.py tests/conformance/test_sealed.py"),
        python("history", "tests/conformance/test_history*.py", "setup build"),
        python("situations", "tests/conformance/test_situations.py"),
        python("compat", "tests/compat", f"build build-csharp build-go build-rust {releases}"),
        python(
            "readme",
            "tests/manual/test_readme.py tests/manual/test_patterns.py"
            " tests/manual/test_shown_examples.py tests/deployments/test_recipes.py",
            "build-hosts build-rust",
        ),
        python("cli-usage", "cli/tests/test_usage.py", "setup build build-rust"),
        python("demo", "tests/manual/test_demo.py", holds="release"),
        python("packaging", "tests/repo/installing.py", "setup"),
        python("exports", "tests/repo/exports.py", "setup build"),
        python("monitoring", "tests/repo/monitoring.py", "setup build build-rust"),
        python("tools", "tests/repo/{bench_incidents,lines,linters,runner}.py", "setup build"),
        Step("mutants-apply", "tools/sim/mutants.py --check", "setup", closing_line),
        Step(
            "lint",
            "tools/lint/run.sh rust",
            "setup build",
            closing_line,
            computes=True,
            holds="debug",
            compiles=True,
        ),
        Step("linters", "tools/lint/run.sh others", "setup build", closing_line, computes=True),
        Step("protocol", f"{protocol(everything)} -- {ignored}", "build-protocol", cargo, True),
        Step("rust-docs", f"{debug} --doc", "build-rust", cargo, True, holds="debug"),
        Step(
            "python-types",
            f"cd bindings/python && ../../{PYTHON} -m mypy --strict --cache-dir ../../build/mypy",
            "setup",
            mypy,
            computes=True,
        ),
    ]
    rest = [
        Step(
            "released-tests",
            f"{PYTHON} tests/compat/run_released_tests.py",
            "setup build build-go build-rust build-releases",
            closing_line,
        ),
        Step("c-valgrind", "tests/c/run.sh valgrind", "build-valgrind", closing_line),
        Step("c-asan", "tests/c/run.sh asan", "build-asan", closing_line),
        python("netns", "-rfEsP tests/deployments/test_netns.py", "build-hosts build-rust", "labs"),
        python("firewalls", "tests/deployments/test_firewalls.py", "build", "labs"),
        python("actors", "-rfEsP tests/deployments/test_actors.py", "setup build build-go", "labs"),
        python(
            "kubernetes", "-rfEsP tests/deployments/test_kubernetes.py", "setup build-cli", "labs"
        ),
        python("actors-guide", "tests/manual/test_actors_guide.py", "build build-go build-csharp"),
        Step("outside", "tests/outside/test.sh", "setup build", closing_line, holds="labs"),
        python("agent-page", "tests/manual/test_agent_page.py", "setup build build-rust"),
        Step(
            "dashboard", "tests/dashboard/test.sh", "setup build-cli build-releases", closing_line
        ),
        python("testing-page", "tests/manual/test_testing_page.py", "setup build build-go"),
        python("recipes", "tests/deployments/test_recipe_schemas.py", "setup"),
        python("examples", "tests/manual/test_examples.py", "build-go build-csharp build-examples"),
        Step(
            "opentelemetry",
            "build/venv-opentelemetry/bin/pytest -q -p no:cacheprovider"
            " tests/manual/test_opentelemetry.py",
            "build-go",
            pytest,
        ),
        python("lead", "cli/tests/test_lead.py", "setup build-cli"),
        python("keyless", "tests/deployments/test_keyless.py", "setup build build-rust"),
        python("servers", "tests/deployments/test_servers.py", "setup build"),
        Step(
            "backplanes",
            "tests/backplanes/run.sh",
            "setup build build-csharp build-releases",
            pytest,
        ),
        python("flags-service", "tests/deployments/test_flags_service.py", "setup build"),
        python("reloads", "tests/deployments/test_reloads.py", "setup build"),
        python("bench-servers", "tests/repo/bench_servers.py", "setup build build-csharp"),
        python("generic-ffi", "tests/conformance/test_generic_ffi.py"),
        Step("install", "tests/deployments/install.sh", "build-hosts build-rust", closing_line),
        Step("windows", "tests/platforms/run.sh wine", "build-cli build-windows", pytest),
        Step("platforms", "tests/platforms/run.sh linux", "setup build-cli", pytest),
        Step("bindgen", BINDGEN, "build build-bindgen", cargo),
        Step("model", "tests/model/run.sh", "setup", closing_line, computes=True),
        Step("fuzz", "tests/fuzz/run.sh 300", "build-fuzz", closing_line, computes=True),
    ]
    return gate + rest if everything else gate


def steps(names: list[str], everything: bool) -> list[Step]:
    """The suites of these names, or all, with the builds that they need."""
    table = builds(everything) + suites(everything)
    wanted = set(names) or {suite.name for suite in suites(everything)}
    # A step stands behind those that it needs.
    for step in reversed(table):
        if step.name in wanted:
            wanted.update(step.after.split())
    chosen = [step for step in table if step.name in wanted]
    # The steps in cargo's folder `debug` run in a row. If they came last, they would end alone.
    return sorted(chosen, key=lambda step: step.holds != "debug")
