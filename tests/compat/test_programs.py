"""Programs that were written against a release still build and run.

The facts cover names and types. These cover what the calls do, for example their units.
"""

import shutil
import sys

import pytest

from checkout import HERE, REPOSITORY, ROOT, TODAY, cargo, run


def programs(name):
    paths = sorted(HERE.glob(f"releases/*/{name}"))
    return pytest.mark.parametrize(
        "source", paths, ids=lambda path: path.relative_to(HERE).parts[1]
    )


@pytest.fixture
def link(tmp_path):
    for name in ("libcluster_gossip.so", "libcluster_gossip.so.1"):
        (tmp_path / name).symlink_to(TODAY.library)
    return [f"-L{tmp_path}", "-lcluster_gossip", f"-Wl,-rpath,{tmp_path}", "-lpthread"]


def build_and_run(folder, *words):
    run(*words, f"-I{ROOT}/include", f"-I{ROOT}/bindings/cpp", "-o", folder / "program")
    run(folder / "program", env={}, cwd=folder)


@programs("program.c")
def test_c_program_runs(source, link, tmp_path):
    warnings = ["-Wall", "-Werror", "-Wno-deprecated-declarations"]
    build_and_run(tmp_path, "cc", "-std=c11", *warnings, source, *link)


@programs("program.cpp")
def test_cpp_program_runs(source, link, tmp_path):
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
