"""The library works beside other Rust libraries, beside a copy of itself, and in a frozen program."""

import os
import shutil
import subprocess
import sys
import sysconfig
from pathlib import Path

import pytest
from support.checkout import INCLUDE, LINK, RELEASE, ROOT

pytestmark = pytest.mark.slow

PROGRAMS = Path(__file__).with_name("programs")
needs_libpython = pytest.mark.skipif(
    not any(Path(sysconfig.get_config_var("LIBDIR")).glob("libpython3.*.so*")),
    reason="this Python has no shared libpython; use one that was built with --enable-shared",
)


def run(command, folder, **variables):
    """Runs a shell command, and returns its output. None removes a variable."""
    env = {name: value for name, value in (os.environ | variables).items() if value is not None}
    return subprocess.check_output(["sh", "-ec", command], cwd=folder, env=env, text=True)


def test_go_program_links_statically_beside_wasmtime(tmp_path):
    run(f"go build -C {PROGRAMS}/wasm -buildvcs=false -o {tmp_path}/wasm .", tmp_path, GOWORK="off")
    assert "libcluster_gossip" not in run("readelf -d wasm", tmp_path)
    assert run("./wasm", tmp_path) == "42\n"


def test_panics_are_still_caught_in_an_archive_with_hidden_symbols(tmp_path):
    # The C API has no call that panics, so a small library takes its place.
    for name in ("gossip_catch", "other_catch"):
        (tmp_path / f"{name}.rs").write_text(
            f'#[no_mangle] extern "C" fn {name}() -> i32 {{'
            " std::panic::set_hook(Box::new(|_| {}));"
            " std::panic::catch_unwind(|| panic!()).is_err().into() }"
        )
        run(f"rustc --crate-type staticlib {name}.rs", tmp_path)
    run(f"{ROOT}/bindings/c/hide-symbols.sh libgossip_catch.a", tmp_path)
    assert "rust_eh_personality" not in run("nm --extern-only libgossip_catch.a", tmp_path)
    (tmp_path / "main.c").write_text(
        "int gossip_catch(void), other_catch(void);"
        "int main(void) { return gossip_catch() + other_catch() != 2; }"
    )
    for order in ("libgossip_catch.a libother_catch.a", "libother_catch.a libgossip_catch.a"):
        run(f"cc main.c {order} -pthread -ldl -lm && ./a.out", tmp_path)


@needs_libpython
def test_embedded_python_with_its_own_copy_leaves_the_node_of_its_host_alone(tmp_path):
    config = sysconfig.get_config_vars()
    python = f"-L{config['LIBDIR']} -Wl,-rpath,{config['LIBDIR']}"
    python += f" -lpython{config['LDVERSION']}"
    run(f"c++ -std=c++23 {INCLUDE} {PROGRAMS}/python_host.cpp {LINK} {python}", tmp_path)
    copy = shutil.copy(RELEASE / "libcluster_gossip.so", tmp_path / "copy.so")
    output = run("./a.out", tmp_path, CLUSTER_GOSSIP_LIBRARY=str(copy))
    assert output.splitlines() == ["the script has 0", "the host has 1"]


@needs_libpython
def test_pyinstaller_bundles_the_library(tmp_path):
    run(f"{sys.executable} -m hatchling build -t wheel -d {tmp_path}", ROOT / "bindings/python")
    run(f"{sys.executable} -m zipfile -e *.whl site", tmp_path)
    (tmp_path / "app.py").write_text(
        "import cluster_gossip\n"
        "with cluster_gossip.Node(bind='127.0.0.1:0') as node:\n"
        "    print(node.set('key', 1) > 0)\n"
    )
    python = ROOT / "build/venv-embedding/bin/python"
    run(f"{python} -m PyInstaller --log-level WARN app.py", tmp_path, PYTHONPATH="site")
    shutil.rmtree(tmp_path / "site")
    unset = dict.fromkeys(["PYTHONPATH", "CLUSTER_GOSSIP_LIBRARY", "LD_LIBRARY_PATH"])
    assert run("dist/app/app", tmp_path, **unset) == "True\n"
