#!/usr/bin/env bash
# Builds the simulator's command and runs it: tools/simulate.sh --help
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
unset CARGO_TARGET_DIR CARGO_BUILD_TARGET
# With the example, the library has the same features as in `make library`, and is compiled once.
cargo build --manifest-path "$root/Cargo.toml" --release --locked --quiet \
    --workspace --exclude gossip-generate --example demo --bin simulate
exec "$root/target/release/simulate" "$@"
