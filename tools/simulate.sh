#!/usr/bin/env bash
# Builds the simulator's command and runs it: tools/simulate.sh --help
# SIM_PROFILE=release omits the engine's assertions, for measurements.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
unset CARGO_TARGET_DIR CARGO_BUILD_TARGET
profile=${SIM_PROFILE:-sim}
cargo build --manifest-path "$root/Cargo.toml" --profile "$profile" --locked --quiet \
    -p gossip-simulate --bin simulate
exec "$root/target/$profile/simulate" "$@"
