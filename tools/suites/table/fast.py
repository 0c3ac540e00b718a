"""The suites of `make test`. At higher levels, they include their slow tests."""

from __future__ import annotations

from dataclasses import replace

from ..counts import cargo, mypy
from ..step import Step
from .parts import (
    CARGO_TEST,
    DOCS,
    EVERYTHING,
    NODE,
    PASSED,
    PROTOCOL,
    SIMULATOR,
    Level,
    c_suite,
    computing,
    python,
    script,
    shards,
    simulations,
)


def rust(level: Level) -> list[Step]:
    ignored = "" if level is Level.FAST else "--include-ignored"
    data = "tests/golden/ tests/edge-cases.txt tests/proptest-regressions/"
    protocol = computing(
        Step("protocol", f"cargo test {PROTOCOL}", "build-protocol", "", "tests/protocol/", cargo)
    )
    return [
        *([protocol] if level is Level.FAST else shards(4, simulations("protocol", "slow"))),
        Step(
            "rust",
            f"{CARGO_TEST} --lib --bins --test api --test repo -- --test-threads 4 {ignored}",
            "build-rust",
            reads=f"{data} {DOCS} {SIMULATOR} tests/api/ tests/repo/"
            " tools/generate/ cbindgen.toml bindings/ examples/",
            count=cargo,
        ),
        Step(
            "cli",
            f"{CARGO_TEST} --test command -- --test-threads 4 {ignored}",
            "build-rust",
            "procps",
            f"cli/tests/ {data}",
            cargo,
        ),
        computing(Step("rust-docs", f"{CARGO_TEST} --doc", "build-rust", count=cargo), "debug"),
    ]


def bindings(level: Level) -> list[Step]:
    is_fast = level is Level.FAST
    return [
        python(
            "python",
            "bindings/python/tests/test_*.py",
            "build",
            "binutils" if is_fast else "binutils app-servers",
            "bindings/python/ include/ examples/ tests/edge-cases.txt tests/golden/ LICENSE-*",
        ),
        script(
            "csharp",
            "bindings/csharp/test.sh",
            "build build-csharp" + ("" if is_fast else " build-mono"),
            "" if is_fast else "google-protobuf",
            "bindings/csharp/ bindings/csharp/*.md examples/ tests/edge-cases.txt tests/golden/"
            " docs/prometheus/ tools/setup/google-protobuf.sh",
        ),
        c_suite("c-plain", "plain", "build-c"),
        script(
            "go",
            "bindings/go/test.sh",
            "build-go",
            reads="bindings/go/README.md examples/ tests/conformance/ tests/edge-cases.txt"
            " tests/golden/",
        ),
        script(
            "node",
            "bindings/node/test.sh",
            "build",
            "node",
            f"{NODE} bindings/node/ tests/edge-cases.txt",
        ),
    ]


def across_languages(level: Level) -> list[Step]:
    faults = "namespaces" if level is Level.FAST else "namespaces nftables"
    conformance = "tests/conformance/test_"
    manual = "tests/manual/test_"
    return [
        python(
            "compat",
            "tests/compat/test_frozen.py tests/compat/test_stored.py tests/compat/test_breaks.py",
            "build build-rust",
            "git",
            "tests/golden/ CHANGELOG.md",
        ),
        python("compat-settings", "tests/compat/test_stored_settings.py", "build", "namespaces"),
        python("scenario", f"{conformance}scenario.py", "build-hosts"),
        python("mixed", f"{conformance}mixed.py", "build-hosts"),
        python("sealed", f"{conformance}sealed.py", "build-hosts"),
        python("history", f"{conformance}history*.py", "build", faults),
        python("situations", f"{conformance}situations.py", "build-hosts"),
        python(
            "readme",
            f"{manual}readme.py {manual}patterns.py {manual}shown_examples.py"
            " tests/deployments/test_recipes.py",
            "build-hosts build-rust",
            "namespaces",
            # A link can point to any file.
            EVERYTHING,
        ),
        python(
            "node-guide",
            f"{manual}node_guide.py",
            "build",
            "node" if level is Level.FAST else "node pm2",
            f"{NODE} examples/",
        ),
        python("cli-usage", "cli/tests/test_usage.py", "build build-rust", reads=DOCS),
        replace(
            python("demo", f"{manual}demo.py", "build-hosts", reads="examples/demo/"),
            holds="release",
        ),
    ]


def repository() -> list[Step]:
    repo = "tests/repo/test_"
    return [
        python(
            "packaging",
            f"{repo}installing.py",
            "",
            "cmake",
            "packaging/ CMakeLists.txt bindings/ include/ Cargo.toml LICENSE-*",
        ),
        python("exports", f"{repo}exports.py", "build", "binutils", EVERYTHING),
        python(
            "monitoring",
            f"{repo}monitoring.py",
            "build build-rust",
            "promtool alertmanager namespaces",
            "docs/",
        ),
        python(
            "tools",
            f"{repo}bench_incidents.py {repo}runner*.py {repo}setup.py",
            "build",
            "",
            EVERYTHING,
        ),
        python("lab", "tests/lab/test_*.py", "build", "namespaces nftables"),
        script("mutants-apply", "tools/sim/mutants.py --check", "", "patch", EVERYTHING),
    ]


def linters(level: Level) -> list[Step]:
    def check(name: str, command: str, tools: str, reads: str) -> Step:
        return computing(script(f"lint-{name}", f"{command} && {PASSED}", "", tools, reads))

    def language(name: str, tools: str, reads: str) -> Step:
        return check(
            name, f"tools/lint/linters.py --language {name}", tools, f"tools/lint/ {reads}"
        )

    rust_files = "*.rs *Cargo.toml *Cargo.lock clippy.toml rustfmt.toml tools/lint/rust.sh"
    mypy_command = "../../build/venv/bin/mypy --strict --cache-dir ../../build/mypy"
    fast = [
        # Rust programs also include files of other types.
        computing(check("rust", "tools/lint/rust.sh", "rust-lints", EVERYTHING), "debug"),
        language("c", "clang-tidy hiredis", "*.c *.h *.cpp *.hpp *.inc *.clang-tidy"),
        language("csharp", "dotnet", "*.cs *.props *.targets *.editorconfig"),
        language("go", "staticcheck", "*.go *.h *go.mod *go.sum *.conf bindings/go/repo-go"),
        language("node", "node", "*.js *.mjs *.ts *.json *.editorconfig"),
        # Scripts without a suffix are recognized by their first line.
        language("python", "pytest linters", EVERYTHING),
        language("shell", "linters", EVERYTHING),
        check(
            "typescript",
            "tools/with-node.sh node bindings/node/build.mjs --check",
            "node",
            "bindings/node/ package.json",
        ),
        check(
            "dependencies",
            "tools/lint/dependencies.sh",
            "cargo-tools",
            f"{rust_files} deny.toml tools/lint/",
        ),
        check("width", "tools/lint/width.py", "", EVERYTHING),
        Step(
            "lint-python-types",
            f"cd bindings/python && {mypy_command}",
            "",
            "pytest",
            "bindings/python/ examples/demo/",
            mypy,
            computes=True,
        ),
    ]
    workflows = "build/actionlint/bin/actionlint -shellcheck build/venv-lint/bin/shellcheck"
    slow = [check("workflows", workflows, "actionlint linters", ".github/")]
    return fast if level is Level.FAST else fast + slow
