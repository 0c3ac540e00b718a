"""The programs and names in the current release's documentation work with the working tree.

The release's own tests run its pages and examples, all taken from git. So a change to a page or to
its test cannot hide a break. breaks.py lists the intended breaks.
"""

import os
import re
import shutil
import subprocess

import pytest
from breaks import NAMES, PROGRAMS
from checkout import CURRENT, REPOSITORY, ROOT, TARGET, TODAY, binding, cargo, extract, run

# Everything else is the working tree's, except the Markdown pages.
FROM_RELEASE = "docs examples tests/lab tests/manual tests/support tools/docs"
# The examples get these files from the working tree, because they name the version to build with.
MANIFESTS = ("Cargo.toml", "go.mod", "go.sum")
GO_DIRECTIVE = re.search(r"(?m)^go .*", (ROOT / "bindings/go/go.mod").read_text())[0]
MANUAL = "tests/manual/test_"
# Name -> the release's test module, and pytest's -k expression.
PARTS = {
    "readme": ("readme", "not (rust or .rs)"),
    "readme-rust": ("readme", "rust or .rs"),
    "examples-python": ("examples", "python or asyncio or heartbeat"),
    "examples-compiled": ("examples", "not (python or asyncio or heartbeat or rust)"),
    "examples-rust": ("examples", "rust"),
    "demo-rust": ("demo", "every_language"),
    "actors": ("actors_guide", ""),
    "agent": ("agent_page", ""),
    "node": ("node_guide", ""),
    "opentelemetry": ("opentelemetry", ""),
    "patterns": ("patterns", ""),
    "services": ("service_pages", ""),
    "testing": ("testing_page", ""),
}
# These tests run no documented program.
OTHER_MODULES = {"readme_install", "shown_examples"}
OTHER_TESTS = (
    "readme.py::test_api_table_names_exist",
    "readme.py::test_each_warning_has_the_heading",
    "readme.py::test_index_links",
    "readme.py::test_page_of_events",
    "readme.py::test_relative_links",
    "agent_page.py::test_dashboard_shows_unchosen_plaintext",
    "node_guide.py::test_benchmark_runs",
)
# In the order of the columns of docs/api.md.
SOURCES = {
    "Python": "bindings/python/src/cluster_gossip/*.py",
    "Go": "bindings/go/*.go",
    "C#": "bindings/csharp/ClusterGossip*/*.cs",
    "C++": "bindings/cpp/cluster_gossip/*.hpp",
    "Rust": "src/**/*.rs",
    "C": "include/cluster_gossip.h",
    "Node.js": "bindings/node/lib/**/*.d.ts",
}
AFFIXES = {"gossip_", "_async", "Async"}
# The programs need only to run, so cargo skips optimization also for the demo's `--release`.
QUICK_BUILD = {"CARGO_PROFILE_RELEASE_OPT_LEVEL": "0", "CARGO_PROFILE_RELEASE_LTO": "off"}


def assemble(root, steps):
    """Combines the release's documentation with today's product, and applies upgrade steps."""
    listed = run("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", cwd=ROOT)
    replaced = tuple(f"{name}/" for name in FROM_RELEASE.split())
    names = [name for name in listed.split("\0") if (ROOT / name).is_file()]
    extract(CURRENT.name, root, *FROM_RELEASE.split(), "*.md")
    for name in names:
        if name.endswith(MANIFESTS) or not (name.startswith(replaced) or name.endswith(".md")):
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(ROOT / name, root / name)

    libraries = TODAY.library.parent
    tools = ["build/dotnet", "build/nginx", "build/node", "build/venv-servers", "node_modules"]
    tools += ["tools/setup/opentelemetry/node_modules", "tools/setup/pm2/node_modules"]
    links = {name: REPOSITORY / name for name in tools}
    links |= {f"target/release/{it.name}": it for it in libraries.glob("libcluster_gossip.[as]*")}
    links["target/debug/cluster-gossip"] = TODAY.command
    links["target/debug/examples"] = TARGET / "debug/examples"
    # What bindings/go/static-lib.sh has written.
    static = (ROOT / "bindings/go/lib").iterdir()
    links |= {it.relative_to(ROOT): it for it in static}
    for name, target in links.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        if not (root / name).exists():
            (root / name).symlink_to(target)

    # These tests write a go.mod. In the documented steps, `go mod tidy` raises its Go version.
    for name in ("readme", "testing_page"):
        harness = root / f"{MANUAL}{name}.py"
        harness.write_text(re.sub(r'"go 1\.\d+"', f'"{GO_DIRECTIVE}"', harness.read_text()))

    for step in steps:
        text = (root / step.file).read_text()
        assert step.old in text, f"{step.file} does not contain {step.old!r}"
        (root / step.file).write_text(text.replace(step.old, step.new))
    return root


def environment():
    # The tree has links to the library and the CLI. Nodes would take other variables for settings.
    env = {name: it for name, it in os.environ.items() if not name.startswith("CLUSTER_GOSSIP_")}
    env.update(QUICK_BUILD, TEST_ALL="1")
    # The SDK that tools/setup.sh installs needs no NuGet. Through a link, dotnet.sh cannot tell.
    if (REPOSITORY / "build/dotnet/sdk").is_dir():
        env.setdefault("ClusterGossipOffline", "true")
    return env


def run_tests(root, test, *options):
    """Runs tests of the release, and returns pytest's exit status and output."""
    venv = "venv-opentelemetry" if "opentelemetry" in test else "venv"
    command = [REPOSITORY / "build" / venv / "bin/python", "-m", "pytest", "-q", "-rfEs", test]
    command += ["--tb=short", "-p", "no:cacheprovider"]
    command += [f"--deselect={MANUAL}{it}" for it in OTHER_TESTS]
    command += [f"--basetemp={root.parent}/tmp", *options]
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
    done = subprocess.run(command, cwd=root, env=environment(), check=False, **pipes)
    print(done.stdout)
    return done.returncode, done.stdout.splitlines()[-1]


@pytest.fixture
def root(history, tmp_path):
    yield tmp_path / "tree"
    # The Rust builds are large.
    shutil.rmtree(tmp_path / "tree", ignore_errors=True)


@pytest.mark.slow
@pytest.mark.parametrize("part", PARTS)
def test_programs_work_after_the_upgrade_steps(root, part):
    module, selection = PARTS[part]
    assemble(root, PROGRAMS)
    if part == "examples-rust":
        names = [it.stem for it in root.glob("examples/basics/rust/*.rs") if it.stem != "service"]
        cargo(root, "build", "--locked", *(f"--example={name}" for name in [*names, "cron"]))
    status, summary = run_tests(root, f"{MANUAL}{module}.py", "-k", selection)
    assert status == 0, f"{summary}. Fix the product, or see docs/internals/compatibility.md"
    if "skipped" in summary:
        pytest.skip(summary)


@pytest.mark.slow
def test_examples_that_the_manual_does_not_run_compile(root):
    assemble(root, PROGRAMS)
    run(root / "bindings/go/repo-go", "vet", "-C", root / "examples/cache", ".")
    # The actors need Proto.Actor from NuGet.
    for project in sorted(set(root.glob("examples/dotnet/*/")) - {root / "examples/dotnet/Actors"}):
        command = [root / "tools/dotnet.sh", "build", "--disable-build-servers", project]
        run(*command, env=environment())


@pytest.mark.slow
@pytest.mark.parametrize("step", PROGRAMS, ids=lambda step: step.changelog[:40])
def test_listed_program_fails_without_its_upgrade_step(root, step):
    assemble(root, [other for other in PROGRAMS if other != step])
    status, summary = run_tests(root, step.test)
    assert status == pytest.ExitCode.TESTS_FAILED, f"{summary}. Remove the break from breaks.py"


@pytest.mark.slow
def test_parts_cover_the_tests_of_the_manual(history):
    listed = run("git", "ls-tree", "--name-only", CURRENT.name, "tests/manual/", cwd=REPOSITORY)
    modules = {module for module, _ in PARTS.values()} | OTHER_MODULES
    assert set(re.findall(rf"{MANUAL}(\w+)\.py", listed)) == modules


def page(name):
    return run("git", "show", f"{CURRENT.name}:docs/{name}", cwd=REPOSITORY)


def quoted_words(text):
    return set(re.findall(r"\w+", " ".join(re.findall(r"`(.*?)`", text))))


def identifiers(language):
    """The words in the sources of a language, outside of comments and Go's tests."""
    paths = [path for path in ROOT.glob(SOURCES[language]) if not path.match("*_test.go")]
    comment = r'(?s:""".*?""")|#.*' if language == "Python" else r"(?s:/\*.*?\*/)|//.*"
    code = "\n".join(re.sub(comment, "", path.read_text()) for path in paths)
    found = set(re.findall(r"\w+", code))
    if language == "C":
        return {name.removeprefix("gossip_") for name in found if name.lower()[:7] == "gossip_"}
    return found


@pytest.mark.slow
def test_names_exist_unless_they_are_listed(history):
    rows = [line.split("|")[2:-1] for line in page("api.md").splitlines()]
    rows = [row for row in rows if len(row) == len(SOURCES)]
    assert [cell.strip() for cell in rows[0]] == list(SOURCES)
    known = {language: identifiers(language) for language in SOURCES}
    known["C++"] |= {name for name in known["C"] if name.startswith("GOSSIP_")}
    missing = {
        (language, name)
        for language, cells in zip(SOURCES, zip(*rows))
        for name in quoted_words(" ".join(cells)) - known[language]
    }
    # The rest of the page does not say to which language a name belongs.
    settings = {each.name for each in binding().settings()}
    unnamed = quoted_words(page("api.md")) - quoted_words(" ".join(map(" ".join, rows)))
    missing |= {("any", name) for name in unnamed.difference(AFFIXES, settings, *known.values())}
    documented = set(re.findall(r'^\| <a id="(\w+)">', page("reference/settings.md"), re.MULTILINE))
    assert documented
    missing |= {("settings", name) for name in documented - settings}
    assert missing == {(each.language, each.name) for each in NAMES}
