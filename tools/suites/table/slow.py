"""The suites that `make test-all` and `make test-release` add."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from ..counts import cargo, pytest
from ..step import Step
from .parts import (
    BINDGEN,
    BINDINGS,
    CORE,
    CSHARP,
    DOCS,
    EVERYTHING,
    GO,
    HARNESS,
    NODE,
    PYTHON,
    SIMULATOR,
    c_suite,
    computing,
    python,
    script,
    shards,
    simulations,
)

ROOT = Path(__file__).resolve().parents[3]
SEARCH_MINUTES = 20


def deployments() -> list[Step]:
    """The slow suites that run real servers and frameworks, or hosts in network namespaces."""
    lab, test = "namespaces nftables", "tests/deployments/test_"
    containers = f"{lab} bubblewrap dnsmasq"
    return [
        *shards(
            4, python("netns", f"{test}netns.py", "build-hosts build-peer", containers, "examples/")
        ),
        *shards(
            4, python("kubernetes", f"{test}kubernetes.py", "build-cli", "kubernetes", "examples/")
        ),
        *shards(
            4,
            Step(
                "backplanes",
                "tests/backplanes/run.sh",
                "build build-signalr build-release",
                f"backplanes node redis {lab}",
                f"tests/backplanes/ tests/backplanes/test_* tests/compat/ examples/"
                f" benches/servers/ {HARNESS} {NODE}",
                pytest,
            ),
        ),
        script(
            "dashboard",
            "tests/dashboard/test.sh",
            "build-cli build-release",
            "playwright nginx node",
            f"tests/dashboard/ {DOCS} {NODE} {PYTHON} examples/",
        ),
        script(
            "outside",
            "tests/outside/test.sh",
            "build",
            f"go {lab}",
            f"tests/outside/ tests/lab/ tests/support/ benches/ {GO}",
        ),
        python(
            "embedding",
            "tests/embedding/test_*.py",
            "build-go build-csharp build-release",
            "binutils embedding google-protobuf luajit",
            f"{DOCS} tests/embedding/* tests/manual/ tests/compat/checkout.py bindings/ LICENSE-*",
        ),
        python("actors", f"{test}actors.py", "build-go", lab),
        python("state", f"{test}state.py", "build build-rust", lab),
        python("users", f"{test}users.py", "build build-rust", lab),
        python("elections", f"{test}elections.py", "build build-rust", lab),
        python("firewalls", f"{test}firewalls.py", "build", lab),
        python(
            "keyless",
            f"{test}keyless.py",
            "build build-rust",
            f"{lab} node",
            f"{DOCS} {NODE} examples/ tests/golden/",
        ),
        python("servers", f"{test}servers.py", "build", "app-servers", "examples/"),
        *shards(
            2,
            python(
                "services",
                f"{test}services.py",
                "build-cli build-go build-release",
                "app-servers go node namespaces",
                f"tests/deployments/services/ tests/compat/checkout.py {GO} {NODE}",
            ),
        ),
        *shards(
            3,
            python(
                "dotnet-services",
                f"{test}dotnet_services.py",
                "build-cli build-replica build-release",
                "namespaces",
                f"{test}services.py tests/deployments/services/ tests/deployments/aspnet.py"
                " tests/compat/checkout.py",
            ),
        ),
        python(
            "service-pages",
            "tests/manual/test_service_pages.py",
            "build build-rust",
            "app-servers",
            "README.md docs/services.md",
        ),
        python(
            "steering",
            f"{test}steering.py",
            "build-cli build-replica",
            "namespaces",
            "tests/deployments/services/ tests/deployments/aspnet.py",
        ),
        python(
            "failover",
            f"{test}failover.py",
            "build-go build-replica",
            "node namespaces",
            f"tests/deployments/failover/ tests/deployments/aspnet.py {GO} {NODE}",
        ),
        python(
            "deploys",
            f"{test}deploys.py",
            "build-go build-replica",
            "app-servers node namespaces",
            f"tests/deployments/failover/ {test}failover.py tests/deployments/aspnet.py"
            f" {GO} {NODE}",
        ),
        python("flags-service", f"{test}flags_service.py", "build", "app-servers", "examples/"),
        python(
            "reloads", f"{test}reloads.py", "build", "app-servers node pm2", f"{NODE} examples/"
        ),
        python(
            "recipes",
            f"{test}recipe_schemas.py",
            "",
            "compose kubernetes-schemas systemd",
            "examples/",
        ),
        script(
            "install",
            "tests/deployments/install.sh",
            "build-hosts build-rust build-mono",
            "binutils cmake pkg-config",
            "tests/deployments/install.sh packaging/ examples/demo/ LICENSE-*",
        ),
        Step(
            "platforms",
            "tests/platforms/run.sh linux",
            "build-cli",
            "pytest dotnet-sdk dns-servers namespaces",
            f"tests/platforms/* tests/conformance/ {HARNESS}",
            pytest,
        ),
        python("lead", "cli/tests/test_lead.py", "build-cli", "app-servers procps", "examples/"),
    ]


def manual() -> list[Step]:
    """The slow suites that run the manual's programs and commands."""
    test, shown = "tests/manual/test_", f"{DOCS} examples/ tools/docs/examples.py {BINDINGS}"
    opentelemetry = python(
        "opentelemetry",
        f"{test}opentelemetry.py",
        "build-go",
        "node opentelemetry-node opentelemetry-python",
        shown,
    )
    return [
        python(
            "actors-guide",
            f"{test}actors_guide.py",
            "build-go build-csharp",
            "",
            f"{shown} bindings/csharp/",
        ),
        python("agent-page", f"{test}agent_page.py", "build build-rust", "nginx namespaces", shown),
        python("router", f"{test}router.py", "build-go", "embedding", shown),
        python("testing-page", f"{test}testing_page.py", "build-go", "node", shown),
        python("examples", f"{test}examples.py", "build-go build-csharp build-rust", "node", shown),
        replace(
            opentelemetry, command=opentelemetry.command.replace("venv/", "venv-opentelemetry/")
        ),
    ]


def compatibility() -> list[Step]:
    """The checks that need the current release from the git history."""
    test = "tests/compat/test_"
    clusters = "coordination", "load", "lost_hosts", "node", "rollout", "state", "upgrade"
    upgrade = python(
        "compat-upgrade",
        " ".join(f"{test}{name}.py" for name in clusters),
        "build build-rust build-release",
        "git namespaces node",
        NODE,
    )
    documented = python(
        "compat-documented",
        f"{test}documented.py",
        "build-go build-rust",
        "git dotnet node pm2 nginx namespaces app-servers opentelemetry-node opentelemetry-python",
        f"{BINDINGS} bindings/ packaging/ LICENSE-*",
    )
    return [*shards(3, upgrade), *shards(4, documented)]


def search() -> Step:
    """The search stores its own position, so it needs no shards. `--fresh` does not reset it."""
    command = f"tools/simulate.sh search --minutes {SEARCH_MINUTES}"
    return computing(script("sim-search", command, "build-search"))


def slow_checks() -> list[Step]:
    model = "tests/model/ src/engine/coordination/leases/ src/model/voters.rs src/time.rs"
    model += " src/engine/members/hosts/ src/engine/members/registry/"
    return [
        c_suite("c-valgrind", "valgrind", "build-valgrind"),
        c_suite("c-asan", "asan", "build-asan"),
        python(
            "bench-servers",
            "tests/repo/test_bench_servers.py",
            "build build-csharp",
            "go redis nats namespaces nftables",
            f"benches/ bindings/csharp/ {GO}",
        ),
        python("signals", "tests/conformance/test_signals.py", "build-hosts build-rust"),
        python(
            "bench-calls",
            "tests/repo/test_bench_calls.py",
            "build-cli build-csharp",
            "go node redis hiredis calls-python namespaces",
            f"benches/calls/ bindings/csharp/ {GO} {NODE}",
        ),
        python("generic-ffi", "tests/conformance/test_generic_ffi.py", "build-hosts"),
        python(
            "linters",
            "tests/repo/test_linters.py",
            "",
            "linters clang-tidy staticcheck dotnet node",
            f"tools/lint/ .clang-tidy .editorconfig package.json {CSHARP} {GO}",
        ),
        computing(
            Step(
                "generated-messages",
                "cargo test --locked -p gossip-generate --features proto",
                reads=f"{CORE} {DOCS} tools/generate/ cbindgen.toml bindings/",
                count=cargo,
            ),
            "debug",
        ),
        Step("bindgen", BINDGEN, "build build-bindgen", reads="tests/bindgen/", count=cargo),
        computing(script("model", "tests/model/run.sh", "", "patch", model)),
        computing(script("fuzz", "tests/fuzz/run.sh 300", "build-fuzz", reads="tests/fuzz/")),
    ]


def release_checks() -> list[Step]:
    patches = sorted((ROOT / "tests/mutants").glob("*.patch"))
    return [
        Step(
            "windows",
            "tests/platforms/run.sh wine",
            "build-cli build-windows",
            "",
            EVERYTHING,
            pytest,
        ),
        *shards(8, simulations("protocol-large", "large")),
        python("readme-install", "tests/manual/test_readme_install.py", "build", "", EVERYTHING),
        script("dist-packages", "make dist-test WAYS=packages", "build-dist"),
        *shards(
            8,
            computing(script("dist-sources", "make dist-test WAYS=sources", "build-dist"), "dist"),
        ),
        *(
            computing(
                script(
                    f"mutants.{patch.stem}",
                    f"tools/sim/mutants.py {patch.stem}",
                    tools="patch",
                    reads=f"{SIMULATOR} tools/sim/ tests/protocol/ tests/api/ tests/golden/"
                    f" tests/mutants/{patch.name}",
                ),
                "mutants",
            )
            for patch in patches
        ),
    ]
