#!/usr/bin/env bash
# Tests the framework adapters with real servers: tests/backplanes/run.sh [PYTEST ARGUMENT...]
set -euo pipefail
cd "$(dirname "$0")"
root=$(cd ../.. && pwd)
"$root/bindings/csharp/build.sh" signalr
export CLUSTER_GOSSIP_LIBRARY=${CLUSTER_GOSSIP_LIBRARY:-$root/target/release/libcluster_gossip.so.1}
export TEST_ALL=1
export PYTHONPATH=$root/bindings/python/src PATH=$root/build/node/bin:$PATH:/usr/sbin:/sbin
exec "$root/build/venv-backplanes/bin/python" -m pytest -q -p no:cacheprovider -rfEs "$@"
