#!/usr/bin/env bash
# Runs the platform tests in a private network: run.sh wine|linux [PYTEST-ARGUMENT...]
#
# Needs `tools/setup.sh windows` and `make build`. `run.sh build` only compiles for Windows.
set -euo pipefail
cd "$(dirname "$0")/../.."
export TEST_PLATFORM=${1:?usage: run.sh wine|linux [PYTEST-ARGUMENT...]}
PATH=$(tools/dotnet.sh --root):$PATH:/usr/sbin:/sbin

if [[ ! ${TEST_NAMESPACE:-} ]]; then
    mkdir -p build/platforms
    if [[ $TEST_PLATFORM != linux ]]; then
        cargo build --target x86_64-pc-windows-gnu --release --locked \
            --package cluster-gossip-capi --package cluster-gossip-cli --target-dir build/windows
    fi
    [[ $TEST_PLATFORM != build ]] || exit 0
    # With its own PID namespace, no process outlives the run.
    TEST_NAMESPACE=1 exec unshare --map-root-user --net --pid --fork --kill-child --mount-proc \
        tests/platforms/run.sh "$@"
fi

ip link set lo up
echo "nameserver 127.0.0.1" >"build/platforms/resolv-$1.conf"
mount --bind "build/platforms/resolv-$1.conf" /etc/resolv.conf
files=(tests/platforms/test_{cli,dns,network}.py)
if [[ $TEST_PLATFORM == wine ]]; then
    files=(tests/platforms/test_{cli,dns,suites}.py)
    tools/cross/wine.sh --prepare
    # Wine's services would otherwise inherit the pipes of the first test, and keep them open.
    tools/cross/wine.sh --server --persistent
    tools/cross/wine.sh cmd /c exit </dev/null >/dev/null 2>&1
    trap 'tools/cross/wine.sh --server --kill' EXIT
fi
build/venv/bin/python -m pytest -q -p no:cacheprovider -rfEsP "${files[@]}" "${@:2}"
