"""Every tool by name, and the groups of tools that make targets ask for.

The test suites name their tools in tools/suites/table.
"""

from __future__ import annotations

import re
from collections.abc import Iterable

from .compilers import Go, LlvmTools, Rust, RustTarget
from .dotnet import Dotnet
from .sources import Conda, Npm, Script, System, SystemOr, Tool, Venv

NODE_PROBE = """command -v npm && node -e '
    console.log(process.version);
    process.exit(parseInt(process.versions.node) >= 26 ? 0 : 1);'"""
NAMESPACES_PROBE = """
    [ "$EUID" = 0 ] || user=--map-root-user
    ip -V && nsenter --version && unshare $user --net --mount ip link set lo up"""
# staticcheck reads the compiler's export data, so it is built with the installed Go.
STATICCHECK = (
    "GOBIN=$PWD/build/staticcheck/bin go install honnef.co/go/tools/cmd/staticcheck@v0.8.2"
)
NATS = (
    "GOBIN=$PWD/build/nats/bin CGO_ENABLED=0 go install github.com/nats-io/nats-server/v2@v2.15.0"
)
# Unpacks Debian's package, because installing it would start a server. Since Debian 13, promtool
# has a package of its own.
PROMTOOL = """command -v apt-get || { echo "put promtool (https://prometheus.io) into the PATH"; exit 1; }
    mkdir -p build/prometheus/bin && cd build/prometheus
    [ "$EUID" != 0 ] || apt-get -o DPkg::Lock::Timeout=600 update || true
    apt-get download promtool || apt-get download prometheus
    dpkg-deb --extract ./*.deb package && mv package/usr/bin/promtool bin && rm -r package ./*.deb"""
ALERTMANAGER = """command -v apt-get || { echo "put alertmanager into the PATH"; exit 1; }
    mkdir -p build/alertmanager && cd build/alertmanager
    [ "$EUID" != 0 ] || apt-get -o DPkg::Lock::Timeout=600 update || true
    apt-get download prometheus-alertmanager && dpkg-deb --extract ./*.deb package
    mv package/usr/bin package/usr/share . && rm -r package ./*.deb"""
# The packages of venv-native are pure Python, so the Windows interpreter can import them too.
WINDOWS_PYTEST = """mkdir build/windows-pytest && cd build/windows-tools/Lib/site-packages &&
    echo ../../../venv-native/lib/*/site-packages >tests.pth"""


def venv(name: str) -> Venv:
    return Venv(f"venv-{name}", f"tools/setup/requirements-{name}.txt")


TOOLS: dict[str, Tool] = {
    "cc": System("build-essential", "cc --version && c++ --version && make --version"),
    "python": System(
        "python3-venv", "python3 -c 'import ensurepip, venv, sys; print(sys.version)'"
    ),
    "rust": Rust(),
    "go": Go(),
    "dotnet-sdk": Dotnet(with_net8=False),
    "dotnet": Dotnet(with_net8=True),
    "nodejs": SystemOr(NODE_PROBE, Conda("node", "nodejs 26.*")),
    "npm-packages": Npm("."),
    "pytest": Venv("venv", "tools/setup/requirements.txt"),
    # Linters
    "rust-lints": System(
        "", "cargo fmt --version && cargo clippy --version", "rustup component add rustfmt clippy"
    ),
    "cargo-tools": venv("cargo"),
    "linters": venv("lint"),
    "clang-tidy": venv("clang-tidy"),
    "staticcheck": Script("staticcheck", STATICCHECK),
    "actionlint": Conda("actionlint", "--no-deps; actionlint 1.*"),
    # Programs of the system
    "binutils": System("binutils", "nm --version && readelf --version"),
    "bubblewrap": System("bubblewrap", "bwrap --version"),
    "chromium": System("chromium", "chromium --version 2>/dev/null"),
    "cmake": System(
        "",
        "cmake --version && cmake -P <(echo 'cmake_minimum_required(VERSION 4.4)')",
        "install CMake 4.4 or later (https://cmake.org/download)",
    ),
    "dnsmasq": System("dnsmasq-base", "dnsmasq --version"),
    "git": System("git", "git --version"),
    # The installation tests clone the latest commit.
    "head-commit": System("git", "git rev-parse HEAD"),
    "libclang": System(
        "libclang-dev",
        "find /usr/lib/{*-linux-gnu,llvm-*/lib} -maxdepth 1 -name 'libclang*.so*' | grep ."
        " && ls -d /usr/lib/clang/*/include",
    ),
    "mono": System(
        "mono-devel",
        "mono --version && test -e /usr/lib/mono/4.5/Facades/netstandard.dll",
    ),
    "namespaces": System(
        "iproute2 util-linux",
        NAMESPACES_PROBE,
        "this user may not create network namespaces; allow user namespaces, or run the container"
        " with --privileged",
    ),
    "nftables": System("nftables", "nft --version"),
    "openssl": System("openssl", "openssl version"),
    "patch": System("patch", "patch --version"),
    "pkg-config": System("pkg-config", "pkg-config --version"),
    "procps": System("procps", "pgrep --version"),
    "systemd": System("systemd", "systemd-analyze --version"),
    "valgrind": System("valgrind libc6-dbg", "valgrind --version && valgrind -q true"),
    "xz": System("xz-utils", "xz --version"),
    # Servers and frameworks that the tests and benchmarks run
    "app-servers": venv("servers"),
    "backplanes": venv("backplanes"),
    "bench-python": Venv("venv-bench", "benches/processes/requirements.txt"),
    "calls-python": Venv("venv-calls", "benches/calls/requirements.txt"),
    "hiredis": System("libhiredis-dev", "echo '#include <hiredis/hiredis.h>' | cc -E - >/dev/null"),
    "compose": Conda("compose", "docker-compose 5.*"),
    "dns-servers": Conda("dns", "consul 1.*; coredns 1.*"),
    "embedding": venv("embedding"),
    "etcd": Conda("etcd", "etcd 3.4.*"),
    "google-protobuf": Script("google-protobuf", "tools/setup/google-protobuf.sh"),
    "control-plane": Conda(
        "kubernetes",
        "--no-deps; kubernetes-server 1.34.*; kubernetes-client 1.34.*; etcd 3.*; coredns 1.*",
    ),
    "kubernetes-schemas": venv("recipes"),
    "luajit": Conda("luajit", "luajit-openresty 2.*"),
    "nats": Script("nats", NATS),
    "nginx": Conda("nginx", "nginx 1.*; jq 1.*"),
    "opentelemetry-node": Npm("tools/setup/opentelemetry"),
    "opentelemetry-python": venv("opentelemetry"),
    "playwright": Npm("tests/dashboard"),
    "pm2": Npm("tools/setup/pm2"),
    "promtool": SystemOr("promtool --version", Script("prometheus", PROMTOOL)),
    "alertmanager": SystemOr("alertmanager --version", Script("alertmanager", ALERTMANAGER)),
    "redis": Conda("redis", "redis-server 8.8.*"),
    # Other platforms
    "native-pytest": Venv("venv-native", "tests/platforms/requirements.txt"),
    "binutils-aarch64": System("binutils-aarch64-linux-gnu", "aarch64-linux-gnu-strip --version"),
    "macho-tools": System("llvm", "type otool || type llvm-objdump llvm-strip"),
    "mingw": System("gcc-mingw-w64-x86-64-win32", "x86_64-w64-mingw32-gcc --version"),
    "musl": System("musl-tools", "command -v musl-gcc"),
    "qemu": System(
        "qemu-user-static libc6-arm64-cross",
        "qemu-aarch64-static --version && test -e /usr/aarch64-linux-gnu/lib/libc.so.6",
    ),
    "wine64": System("wine64", "/usr/lib/wine/wine64 --version"),
    # The newest Python that conda-forge has for Windows.
    "windows-runtimes": Conda("windows-tools", "--windows; python 3.14.*; dotnet-runtime 10.*"),
    "windows-pytest": Script("windows-pytest", WINDOWS_PYTEST),
    "zig": venv("dist"),
    "llvm-tools": LlvmTools(),
    # Packages and documentation
    "archivers": System("curl zip unzip", "type curl zip unzip"),
    "conan": venv("conan"),
    "docs-python": venv("docs"),
    "docs-tools": Conda(
        "docs-tools", "mdbook 0.5.*; mdbook-mermaid 0.17.*; doxygen 1.18.*; lychee 0.23.*"
    ),
    "ninja": System("ninja-build", "ninja --version"),
    "package-managers": Npm("tools/setup/package-managers"),
    "vcpkg-tool": Conda("vcpkg", "vcpkg 2023.*"),
}

# The tools that must be installed first.
REQUIRES = {
    "npm-packages": "nodejs",
    "opentelemetry-node": "nodejs",
    "playwright": "nodejs chromium",
    "pm2": "nodejs",
    "package-managers": "nodejs",
    "nats": "go",
    "staticcheck": "go",
    "windows-pytest": "windows-runtimes native-pytest",
    "aarch64-unknown-linux-gnu": "binutils-aarch64",
    "aarch64-apple-darwin": "macho-tools",
    "x86_64-apple-darwin": "macho-tools",
    "x86_64-pc-windows-gnu": "mingw",
}

GROUPS = {
    "build": "cc python rust",
    "node": "npm-packages",
    "demo": "build go node",
    "cargo": "build cargo-tools xz",
    "bench": "build go dotnet-sdk node namespaces nftables bench-python backplanes etcd redis nats",
    "bench-calls": "build go dotnet-sdk node namespaces calls-python hiredis redis",
    "docs": "build go docs-python docs-tools",
    "native": "build go dotnet-sdk native-pytest",
    "wine": "mingw wine64",
    "windows": "build go dotnet-sdk pytest namespaces dns-servers wine windows-pytest"
    " x86_64-pc-windows-gnu",
    "kubernetes": "build pytest namespaces nftables bubblewrap openssl control-plane",
    "dist": "build git",
    "dist-test": "build git pkg-config",
    "vcpkg": "cmake ninja archivers vcpkg-tool",
}

RUST_TARGET = re.compile(r"\w+-(unknown|apple|pc)-[\w-]+")


def tool(name: str) -> Tool:
    """Raises KeyError for an unknown name."""
    return RustTarget(name) if RUST_TARGET.fullmatch(name) else TOOLS[name]


def expand(names: Iterable[str]) -> list[str]:
    """The names of these tools and groups' tools, each once and after the tools it requires."""
    found: list[str] = []
    for name in names:
        if name in GROUPS:
            found += expand(GROUPS[name].split())
        else:
            found += [*expand(REQUIRES.get(name, "").split()), name]
    return list(dict.fromkeys(found))
