#!/usr/bin/env bash
# Checks that every Rust dependency is used, and has an allowed license and source.
set -euo pipefail
cd "$(dirname "$0")/../.."
for workspace in . tests/fuzz benches/cluster tests/bindgen; do
    build/venv-cargo/bin/cargo-shear --locked "$workspace"
done
tools/lint/deny.sh --offline
