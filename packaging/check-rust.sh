#!/bin/sh
# Fails with a message unless cargo can build the sources: check-rust.sh [CARGO]
# An old cargo would only say that it cannot read the manifest.
set -eu
cd "$(dirname "$0")/.."
cargo=${1:-cargo}
wanted=$(sed -n 's/^rust-version *= *"\(.*\)"/\1/p' Cargo.toml)
if ! command -v "$cargo" >/dev/null; then
    echo "Cluster Gossip is built with Rust, and cargo was not found in the PATH." >&2
    if [ -n "${SUDO_USER:-}" ]; then
        echo "Run 'make build' without sudo first. Then 'sudo make install' needs no cargo." >&2
    else
        echo "Install Rust $wanted or later (https://rustup.rs), and open a new shell." >&2
    fi
    exit 1
fi
have=$("$cargo" --version)
have=$(echo "$have" | sed 's/^cargo \([0-9.]*\).*/\1/')
oldest=$(printf '%s\n' "$wanted" "$have" | sort -t. -k1,1n -k2,2n -k3,3n | head -n 1)
if [ "$oldest" != "$wanted" ]; then
    echo "Cluster Gossip needs Rust $wanted or later, and $(command -v "$cargo") is $have." >&2
    echo "Run 'rustup update stable', or install Rust from https://rustup.rs." >&2
    exit 1
fi
