"""Programs that were written against a release still build and run.

The facts cover names and types. These cover what the calls do, for example their units.
"""

import re
import shutil
import sys

import pytest

from checkout import HERE, REPOSITORY, ROOT, TODAY, cargo, run


def programs(name):
    paths = sorted(HERE.glob(f"releases/*/{name}"))
    return pytest.mark.parametrize(
        "source", paths, ids=lambda path: path.relative_to(HERE).parts[1]
    )


@pytest.fixture(scope="module")
def link(tmp_path_factory):
    folder = tmp_path_factory.mktemp("library")
    for name in ("libcluster_gossip.so", "libcluster_gossip.so.1"):
        (folder / name).symlink_to(TODAY.library)
    return [f"-L{folder}", "-lcluster_gossip", f"-Wl,-rpath,{folder}", "-lpthread"]


def build(folder, *words):
    run(*words, f"-I{ROOT}/include", f"-I{ROOT}/bindings/cpp", "-o", folder / "program")


def build_and_run(folder, *words):
    build(folder, *words)
    run(folder / "program", env={}, cwd=folder)


@programs("program.c")
def test_c_program_runs(source, link, tmp_path):
    warnings = ["-Wall", "-Werror", "-Wno-deprecated-declarations"]
    build_and_run(tmp_path, "cc", "-std=c11", *warnings, source, *link)


def combined(sources):
    """One C++ file with each program in a namespace. Its argument names the release to run."""
    includes, programs, calls = {"#include <string>\n"}, [], []
    for source in sources:
        text, commit = source.read_text(), source.parent.name
        includes.update(re.findall(r"^#include .*\n", text, re.MULTILINE))
        # Only the global main() returns 0 implicitly.
        body, handler, rest = text.rpartition("\n} catch")
        programs += [f"namespace v{commit} {{", f'#line 1 "{source}"']
        programs += [f"{body} return 0;{handler}{rest}}}"]
        programs += [f"#undef {name}" for name in re.findall(r"^#define (\w+)", text, re.MULTILINE)]
        calls.append(f'if (words[1] == std::string("{commit}")) return v{commit}::main();')
    main = ["int main(int, char **words) {", *calls, "return 2; }"]
    return "\n".join([*sorted(includes), *programs, *main])


@pytest.fixture(scope="module")
def cpp_programs(link, tmp_path_factory):
    """Most of the compile time goes to the header's templates, so the programs share one build."""
    folder = tmp_path_factory.mktemp("cpp")
    (folder / "all.cpp").write_text(combined(sorted(HERE.glob("releases/*/program.cpp"))))
    build(folder, "c++", "-std=c++17", folder / "all.cpp", *link)
    return folder / "program"


@programs("program.cpp")
def test_cpp_program_runs(source, cpp_programs, tmp_path):
    run(cpp_programs, source.parent.name, env={}, cwd=tmp_path)


@pytest.mark.slow
@programs("program.cpp")
def test_cpp_program_builds_alone(source, link, tmp_path):
    """In the shared build, one program's includes could hide that another lacks a header."""
    build_and_run(tmp_path, "c++", "-std=c++17", source, *link)


@programs("program.py")
def test_python_program_runs(source, tmp_path):
    # Only these variables, because the program reads its settings from the environment.
    env = {"CLUSTER_GOSSIP_LIBRARY": str(TODAY.library), "PYTHONDONTWRITEBYTECODE": "1"}
    env["PYTHONPATH"] = str(ROOT / "bindings/python/src")
    run(sys.executable, source, env=env, cwd=tmp_path)


@programs("program.mjs")
def test_node_program_runs(source, tmp_path):
    (tmp_path / "node_modules").mkdir()
    (tmp_path / "node_modules/cluster-gossip").symlink_to(ROOT)
    env = {**TODAY.environment(), "NODE_PATH": str(REPOSITORY / "node_modules")}
    run(
        REPOSITORY / "tools/with-node.sh",
        "node",
        shutil.copy(source, tmp_path),
        env=env,
        cwd=tmp_path,
    )


@pytest.mark.slow
@programs("go/main.go")
def test_go_program_runs(source, tmp_path):
    program = tmp_path / "program"
    run(REPOSITORY / "bindings/go/repo-go", "build", "-o", program, ".", cwd=source.parent)
    run(program, cwd=tmp_path)


@pytest.mark.slow
def test_rust_names_exist_without_internals(release, tmp_path):
    """The gate compiles them with the feature `internals`, which programs do not have."""
    (tmp_path / "Cargo.toml").write_text(f"""
        [package]
        name = "program"
        edition = "2024"
        [workspace]
        [lib]
        path = "{release}/names.rs"
        [dependencies]
        cluster-gossip = {{ path = "{ROOT}", features = ["messages", "metrics"] }}
        futures-core = {{ version = "0.3", default-features = false }}
        prost = "0.14"
        prost-types = {{ version = "0.14", default-features = false }}
    """)
    shutil.copy(ROOT / "Cargo.lock", tmp_path)
    cargo(tmp_path, "check", "--quiet")
