#!/usr/bin/env bash
# Installs the tools that a make target needs: tools/setup.sh SUITE
#
# The suites are build, demo, test, test-all, bench, lint, cargo, docs, check, dist and dist-test.
# `windows`, `native` and `kubernetes` are for make test-windows, test-native and test-kubernetes.
# `cargo` is for make deny and fuzz, and `check` for the platforms in TARGETS. For dist and
# dist-test, NEEDS has the words for what the chosen packages or ways need.
#
# - Debian packages: installed with apt-get if run as root. Otherwise an error lists missing ones.
#   If another program holds the lock of apt, this one waits.
# - Go: installed from Debian if that version is new enough, otherwise only checked.
# - .NET SDK: the one in the PATH if it is new enough, otherwise installed into build/dotnet.
# - Node.js: the one in the PATH if it is new enough, otherwise installed into build/node. npm
#   packages go into node_modules. The suite `node` installs only these two.
# - Rust: only checked. `dist` adds the standard libraries of other platforms with rustup.
#   If it lacks the macOS or Windows targets, a second toolchain goes into build/rust-cross.
# - Python tools: installed into build/venv, and for some suites into build/venv-NAME.
# - promtool: the one in the PATH, otherwise Debian's, as build/promtool.
# - nats-server: built from its Go module, into build/nats.
# - Other tools: installed from conda-forge into folders of build/.
#
# A second run changes nothing.
set -euo pipefail
cd "$(dirname "$0")/.."

# suites | Debian packages | a command that succeeds if they are installed
needs() {
    cat <<'TABLE'
all             | build-essential       | command -v cc && command -v c++ && command -v make
all             | python3               | python3 -c 'import sys; assert sys.version_info >= (3, 9)'
all             | python3-venv          | python3 -c 'import ensurepip, venv'
test-all        | mono-runtime          | command -v mono
test-all        | libmono-system-core4.0-cil | test -e /usr/lib/mono/4.5/System.Core.dll
test            | patch                 | command -v patch
test            | binutils              | command -v nm && command -v readelf
test            | pkg-config            | command -v pkg-config
test            | cmake                 | command -v cmake
test-all        | valgrind libc6-dbg    | command -v valgrind && valgrind --error-exitcode=9 true
test-all cargo  | xz-utils              | command -v xz
test-all        | libclang-dev          | ls /usr/lib/{*,llvm-*/lib}/libclang*.so* | grep -q .
test-all        | libclang-dev          | ls -d /usr/lib/clang/*/include
test bench windows kubernetes | iproute2   | PATH=$PATH:/usr/sbin:/sbin; command -v ip
test-all bench kubernetes | nftables    | PATH=$PATH:/usr/sbin:/sbin; command -v nft
test            | procps                | command -v pgrep
test-all        | chromium              | command -v chromium
test-all        | dnsmasq-base          | PATH=$PATH:/usr/sbin:/sbin; command -v dnsmasq
test-all kubernetes | bubblewrap        | command -v bwrap
test-all kubernetes | openssl           | command -v openssl
test-all kubernetes | python3           | test -x /usr/bin/python3
test-all        | systemd               | command -v systemd-analyze
aarch64-unknown-linux-gnu | binutils-aarch64-linux-gnu | command -v aarch64-linux-gnu-strip
aarch64-apple-darwin x86_64-apple-darwin | llvm | type otool || type llvm-objdump llvm-strip
x86_64-pc-windows-gnu wine windows | gcc-mingw-w64-x86-64-win32 | type x86_64-w64-mingw32-gcc
dist dist-test  | git                   | command -v git
dist-test       | pkg-config            | command -v pkg-config
cmake vcpkg     | cmake ninja-build     | type cmake ninja
vcpkg           | curl zip unzip        | type curl zip unzip
qemu            | qemu-user-static      | command -v qemu-aarch64-static
qemu            | libc6-arm64-cross     | test -e /usr/aarch64-linux-gnu/lib/libc.so.6
musl            | musl-tools            | command -v musl-gcc
wine windows    | wine64                | test -e /usr/lib/wine/wine64
TABLE
}

suite=${1:-}
case $suite in
build | demo | test | test-all | bench | lint | cargo | node | docs | check | dist | dist-test) ;;
windows | native | kubernetes) ;;
*)
    echo "usage: tools/setup.sh SUITE; its first lines name the suites" >&2
    exit 2
    ;;
esac

# is_for SUITE...: succeeds if one of them is being set up. test-all includes test and windows.
is_for() {
    local word
    for word in "$suite" ${NEEDS:-}; do
        [[ " $* " != *" $word "* ]] || return 0
    done
    [[ $suite == test-all && (" $* " == *" test "* || " $* " == *" windows "*) ]]
}

say() { printf '%s\n' "setup: $*"; }
fail() {
    printf '%s\n' "setup: $*" >&2
    exit 1
}

# at_least WANTED HAVE: succeeds if version HAVE is WANTED or later
at_least() { [[ $(printf '%s\n' "$1" "$2" | sort -t. -k1,1n -k2,2n -k3,3n | head -n 1) == "$1" ]]; }

# apt-get, which waits while another program holds one of its locks. Its own option for that covers
# only the lock of dpkg.
apt_get() {
    local output deadline=$((SECONDS + 1800))
    until output=$(LC_ALL=C DEBIAN_FRONTEND=noninteractive apt-get "$@" 2>&1); do
        if [[ $output != *"Could not get lock"* ]] || ((SECONDS > deadline)); then
            printf '%s\n' "$output"
            return 1
        fi
        [[ ${apt_waits:-} ]] || say "waiting for another program that uses apt" >&3
        apt_waits=yes
        sleep 2
    done
    printf '%s\n' "$output"
}
# Stays the terminal where output goes to a log.
exec 3>&1

apt_install() {
    command -v apt-get >/dev/null ||
        fail "these are missing, under Debian's names: $*." \
            "Install them with this system's package manager and run it again."
    ((EUID == 0)) ||
        fail "these packages are missing: $*. Run as root:" \
            "apt-get update && apt-get install --no-install-recommends $*"
    say "installing $*"
    mkdir -p build
    if ! {
        apt_get update && apt_get install -y --no-install-recommends "$@"
    } >build/setup-apt.log 2>&1; then
        tail -n 20 build/setup-apt.log >&2
        fail "apt-get could not install $* (the whole output: build/setup-apt.log)"
    fi
}

missing=()
while IFS='|' read -r suites packages probe; do
    is_for "$suites" || [[ $suites == all\ * ]] || continue
    if ! bash -c "$probe" >/dev/null 2>&1; then
        read -ra names <<<"$packages"
        missing+=("${names[@]}")
    fi
done < <(needs)

if ((${#missing[@]})); then
    apt_install "${missing[@]}"
fi

# Go: use the installed version if it is new enough, otherwise Debian's.
go_wanted=$(sed -n 's/^go \([0-9.]*\)$/\1/p' bindings/go/go.mod)
[[ $go_wanted ]] || fail "bindings/go/go.mod states no version of Go"
go_have() { GOTOOLCHAIN=local go env GOVERSION 2>/dev/null | sed -n 's/^go\([0-9.]*\).*/\1/p'; }
go_good() { at_least "$go_wanted" "$(go_have)" && command -v gofmt >/dev/null; }
if { is_for go || ! is_for build cargo node check dist dist-test; } && ! go_good; then
    offered() {
        apt-cache policy golang-go 2>/dev/null |
            sed -n 's/^ *Candidate: *\([0-9]*:\)\{0,1\}\([0-9.]*\).*/\2/p'
    }
    # A fresh machine has no package lists yet.
    [[ $(offered) ]] || ((EUID != 0)) || apt_get update >/dev/null 2>&1 || true
    if at_least "$go_wanted" "$(offered)" && ! command -v go >/dev/null; then
        apt_install golang-go
    fi
    found=$(command -v go >/dev/null && echo "go $(go_have)" || echo none)
    go_good ||
        fail "Go $go_wanted or later is needed, with gofmt, there is $found in the PATH." \
            "Get a current one (https://go.dev/dl), put its bin folder into the PATH," \
            "and run it again."
fi

# Rust is only checked, because the choice of a toolchain is the user's.
wanted=$(sed -n 's/^rust-version *= *"\(.*\)"/\1/p' Cargo.toml)
[[ $wanted ]] || fail "Cargo.toml states no rust-version"
get="Get a current one with rustup (https://rustup.rs), or 'rustup update stable' where rustup is"
get+=" there, and run it again."
command -v cargo >/dev/null && command -v rustc >/dev/null ||
    fail "Rust is missing: version $wanted or later is needed. $get"
have=$(rustc --version | sed 's/^rustc \([0-9.]*\).*/\1/')
at_least "$wanted" "$have" ||
    fail "Rust $have is too old: version $wanted or later is needed. $get"
if is_for test lint; then
    for part in fmt clippy; do
        cargo "$part" --version >/dev/null 2>&1 ||
            fail "cargo $part is missing: rustup component add ${part/fmt/rustfmt}"
    done
fi

# .NET: tools/dotnet.sh runs what build/dotnet/dotnet leads to.
dotnet_wanted=10
dotnet_good() { at_least "$dotnet_wanted" "$("$1" --list-sdks 2>/dev/null | tail -n 1)"; }
# conda_forge SCRIPT ARGUMENT...: runs a script that installs packages from conda-forge
conda_forge() {
    local work=build/conda-setup
    # Later calls of this run use it too, with its list of packages.
    trap 'rm -rf build/conda-setup' EXIT
    [[ -x $work/bin/python ]] || python3 -m venv "$work" || return 1
    "$work/bin/python" -m pip install --disable-pip-version-check "py-rattler==0.28.*" || return 1
    # py-rattler crashes now and then. What it has fetched stays in its cache.
    for _ in 1 2 3; do
        RATTLER_CACHE_DIR=$PWD/$work/cache "$work/bin/python" "$@" && return
    done
    return 1
}
dotnet_install() {
    conda_forge tools/setup/dotnet_install.py build/dotnet "$@" &&
        ln -sfn sdk/lib/dotnet/dotnet build/dotnet/dotnet
} >build/setup-dotnet.log 2>&1
dotnet_get() {
    mkdir -p build/dotnet
    if [[ ! -e build/dotnet/sdk ]] && dotnet_good dotnet; then
        ln -sfn "$(command -v dotnet)" build/dotnet/dotnet
        return
    fi
    say "installing the .NET SDK into build/dotnet"
    if ! dotnet_install "$@"; then
        rm -rf build/dotnet
        tail -n 3 build/setup-dotnet.log >&2
    fi
}
if { is_for dotnet || ! is_for build cargo node docs check dist dist-test; } &&
    ! dotnet_good build/dotnet/dotnet; then
    dotnet_get
    if ! dotnet_good build/dotnet/dotnet; then
        get="The .NET SDK $dotnet_wanted is missing, and could not be installed (the whole output:"
        get+=" build/setup-dotnet.log). Get it (https://dot.net), put \`dotnet\` into the PATH, and"
        get+=" run it again."
        # The demo leaves C# out.
        [[ $suite == demo ]] || fail "$get"
        say "$get"
    fi
fi

# Tests and packages need .NET 8, the oldest supported version, which an installed SDK lacks.
if is_for test dotnet && [[ -d build/dotnet/sdk && ! -d build/dotnet/net8 ]]; then
    dotnet_get net8
    [[ -d build/dotnet/net8 ]] ||
        fail ".NET 8 could not be installed (the whole output: build/setup-dotnet.log)"
fi

# python_tools FOLDER REQUIREMENTS: makes a Python environment, unless it is there
python_tools() {
    local stamp log=build/setup-pip.log
    # Everything on which the environment depends. A change rebuilds it.
    stamp=$(
        python3 -c 'import os, sys; print(os.path.realpath(sys.executable))'
        python3 --version
        cat "$2"
    )
    [[ ! -x $1/bin/python || $(cat "$1/stamp" 2>/dev/null) != "$stamp" ]] || return 0
    say "making $1"
    mkdir -p build
    rm -rf "$1"
    python3 -m venv "$1" || fail "python3 -m venv failed"
    if ! "$1/bin/python" -m pip install --disable-pip-version-check --no-cache-dir -r "$2" \
        >"$log" 2>&1; then
        tail -n 20 "$log" >&2
        fail "pip could not install $2 (the whole output: $log)"
    fi
    printf '%s\n' "$stamp" >"$1/stamp"
}
case $suite in
test | test-all | lint | cargo | windows | kubernetes)
    python_tools build/venv tools/setup/requirements.txt
    ;;
native) python_tools build/venv-native tests/platforms/requirements.txt ;;
bench) python_tools build/venv-bench benches/processes/requirements.txt ;;
docs) python_tools build/venv-docs tools/setup/requirements-docs.txt ;;
esac
! is_for check zig || python_tools build/venv-dist tools/setup/requirements-dist.txt
! is_for conan || python_tools build/venv-conan tools/setup/requirements-conan.txt
! is_for bench test-all || python_tools build/venv-backplanes tools/setup/requirements-backplanes.txt

if is_for test-all; then
    python_tools build/venv-recipes tools/setup/requirements-recipes.txt
    python_tools build/venv-servers tools/setup/requirements-servers.txt
    python_tools build/venv-opentelemetry tools/setup/requirements-opentelemetry.txt
fi

# conda_tools FOLDER PACKAGE...: installs programs from conda-forge, unless they are there
conda_tools() {
    local folder=$1 log=build/setup-conda.log
    shift
    [[ $(cat "$folder/stamp" 2>/dev/null) != "$*" ]] || return 0
    say "installing $* into $folder"
    mkdir -p build
    rm -rf "$folder"
    if ! conda_forge tools/setup/conda_install.py "$folder" "$@" >"$log" 2>&1; then
        tail -n 3 "$log" >&2
        fail "the tools could not be installed (the whole output: $log)"
    fi
    printf '%s\n' "$*" >"$folder/stamp"
}
case $suite in
test | test-all | lint) conda_tools build/staticcheck "staticcheck 2026.1.*" ;;
dist-test) ! is_for vcpkg || conda_tools build/vcpkg "vcpkg 2023.*" ;;
docs)
    conda_tools build/docs-tools \
        "mdbook 0.5.*" "mdbook-mermaid 0.17.*" "doxygen 1.18.*" "lychee 0.23.*"
    ;;
esac
if is_for test-all; then
    conda_tools build/compose "docker-compose 5.*"
    conda_tools build/nginx "nginx 1.*" "jq 1.*"
fi
if is_for test-all kubernetes; then
    conda_tools build/kubernetes --no-deps \
        "kubernetes-server 1.34.*" "kubernetes-client 1.34.*" "etcd 3.*" "coredns 1.*"
fi

# npm_packages FOLDER: installs the packages of a lock file, unless they are there
npm_packages() {
    local stamp=$1/node_modules/.stamp log=build/setup-npm.log
    ! cmp -s "$1/package-lock.json" "$stamp" || return 0
    say "installing the packages of $1/package.json"
    mkdir -p build
    # The root package's script would build the library.
    if ! tools/with-node.sh npm ci --prefix "$1" --include=dev --ignore-scripts --no-audit \
        --no-fund >"$log" 2>&1; then
        tail -n 20 "$log" >&2
        fail "npm could not install the packages (the whole output: $log)"
    fi
    cp "$1/package-lock.json" "$stamp"
}
if is_for node demo test bench lint; then
    # ESLint needs a newer version than the binding does.
    if ! at_least 20.19 "$(node --version 2>/dev/null | tr -d v)" ||
        ! command -v npm >/dev/null; then
        conda_tools build/node "nodejs 22.*"
    fi
    is_for dist dist-test || npm_packages .
    ! is_for test-all || npm_packages tests/dashboard
    ! is_for test-all || npm_packages tools/setup/pm2
    ! is_for test-all || npm_packages tools/setup/opentelemetry
fi
if is_for node-current; then
    # The current npm does not run on the oldest Node.js that the binding supports.
    conda_tools build/node-current "nodejs >=24.15,<25"
    PATH=$PWD/build/node-current/bin:$PATH npm_packages tools/setup/package-managers
fi

if is_for windows; then
    conda_tools build/dns "consul 1.*" "coredns 1.*"
    conda_tools build/windows-tools --windows "python 3.12.*" "dotnet-runtime 10.*"
    # These packages are pure Python, so the Windows interpreter can import them too.
    python_tools build/venv-native tests/platforms/requirements.txt
    (cd build/windows-tools/Lib/site-packages &&
        echo ../../../venv-native/lib/*/site-packages >tests.pth)
fi
! is_for lint test-all || conda_tools build/actionlint --no-deps "actionlint 1.*"

! is_for bench || conda_tools build/etcd "etcd 3.4.*"

# The servers of benches/servers. If nats-server needs a newer Go, `go install` fetches that too.
if is_for bench test-all; then
    conda_tools build/redis "redis-server 8.8.*"
    nats=github.com/nats-io/nats-server/v2@v2.15.0
    if [[ $(cat build/nats/stamp 2>/dev/null) != "$nats" ]]; then
        say "building $nats into build/nats"
        if ! GOBIN=$PWD/build/nats/bin CGO_ENABLED=0 go install "$nats" \
            >build/setup-nats.log 2>&1; then
            tail -n 3 build/setup-nats.log >&2
            fail "nats-server could not be built (the whole output: build/setup-nats.log)"
        fi
        printf '%s\n' "$nats" >build/nats/stamp
    fi
fi

# Unpacks Debian's package, because installing it would start a server.
promtool_get() (
    rm -rf build/prometheus && mkdir -p build/prometheus && cd build/prometheus || exit
    ((EUID != 0)) || apt_get update
    # Since Debian 13, it has a package of its own.
    { apt-get download promtool || apt-get download prometheus; } &&
        dpkg-deb --extract ./*.deb . && mv usr/bin/promtool ..
)
if is_for test && [[ ! -x build/promtool ]]; then
    if command -v promtool >/dev/null; then
        ln -sfn "$(command -v promtool)" build/promtool
    else
        say "installing build/promtool"
        promtool_get >build/setup-promtool.log 2>&1 ||
            fail "promtool could not be installed (the whole output: build/setup-promtool.log)." \
                "Get it (https://prometheus.io), put it into the PATH, and run it again."
        rm -rf build/prometheus
    fi
fi

targets=
case $suite in
windows | test-all) targets=x86_64-pc-windows-gnu ;;
check) targets=${TARGETS:-} ;;
dist) targets=$(tr ' ' '\n' <<<"${NEEDS:-}" | sed -n '/-/p') ;;
esac
for target in $targets; do
    [[ ! -d $(rustc --print target-libdir --target "$target") ]] || continue
    if [[ $suite != check && $target =~ apple-darwin|windows-gnu ]]; then
        host=$(rustc --print host-tuple)
        conda_tools build/rust-cross --no-deps \
            rust{,-src,-std-"$host",-std-{aarch64,x86_64}-apple-darwin}" ==1.94.0"
        continue
    fi
    say "adding Rust's standard library for $target"
    rustup target add "$target" ||
        fail "Rust's standard library for $target is missing, and rustup cannot add it." \
            "If rustc comes from another source, take the library from there too."
done
