#!/bin/sh
# Rewrites the static library so that it exports only gossip_*: hide-symbols.sh ARCHIVE
#
# Cargo's archive also exports Rust's standard library, whose symbols clash with those of any other
# Rust library in the same program. This needs GNU binutils and ELF. Otherwise the archive
# stays as it is, and docs/c-api.md names the remedy. BINUTILS is the prefix of cross tools.
set -eu
archive=$1
tools=${BINUTILS:-}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

"${tools}readelf" -sW "$archive" >"$work/symbols" 2>/dev/null || true
awk '$5 == "GLOBAL" && $7 != "UND" { print $8 }' "$work/symbols" >"$work/defined"
grep '^gossip_' "$work/defined" >"$work/exports" || exit 0
grep -qv '^gossip_' "$work/defined" || exit 0
sed 's/^/--undefined=/' "$work/exports" >"$work/roots"

# The final link would merge a section group with its namesake in the other library, and then use
# that library's unwinding routine. So the groups are dissolved here.
if "${tools}ld" -r --force-group-allocation "@$work/roots" -o "$work/cluster_gossip.o" "$archive" &&
    "${tools}objcopy" --keep-global-symbols="$work/exports" -R .llvmbc -R .llvmcmd \
        "$work/cluster_gossip.o" &&
    "${tools}ar" rcsD "$work/hidden.a" "$work/cluster_gossip.o"; then
    cat "$work/hidden.a" >"$archive"
else
    echo "$0: $archive still exports Rust's symbols, so it cannot be linked beside another Rust" \
        "library; use the shared library there" >&2
fi
