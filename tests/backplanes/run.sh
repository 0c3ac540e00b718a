#!/usr/bin/env bash
# Tests the framework adapters with real servers: tests/backplanes/run.sh [PYTEST ARGUMENT...]
#
# The adapters run on their default ports, so the tests need a private network namespace.
set -euo pipefail

if [[ ${1-} != --inside ]]; then
    options=(--net)
    ((EUID == 0)) || options+=(--map-root-user)
    exec unshare "${options[@]}" "$0" --inside "$@"
fi
shift
cd "$(dirname "$0")"
root=$(cd ../.. && pwd)
"$root/bindings/csharp/build.sh" signalr
ip link set lo up
BACKPLANES_NAMESPACE=$(readlink /proc/self/ns/net)
export BACKPLANES_NAMESPACE
export CLUSTER_GOSSIP_LIBRARY=${CLUSTER_GOSSIP_LIBRARY:-$root/target/release/libcluster_gossip.so.1}
export PYTHONPATH=$root/bindings/python/src PATH=$root/build/node/bin:$PATH
exec "$root/build/venv-backplanes/bin/python" -m pytest -q -p no:cacheprovider -rfEs "$@"
