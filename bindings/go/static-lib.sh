#!/bin/sh
# Copies the static library of this machine's platform and the header into lib/, where the package
# links them from. Released modules contain them for all platforms.
#
#     static-lib.sh [LIBRARY]       LIBRARY: target/release/libcluster_gossip.a
set -eu
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../.." && pwd)
library=${1:-$root/target/release/libcluster_gossip.a}
to=$here/lib/libcluster_gossip_$(go env GOOS)_$(go env GOARCH).a
# Remove the debug information. It is most of the library, and Go programs are linked without it.
strip -S -o "$to.$$" "$library"
"$root/bindings/c/hide-symbols.sh" "$to.$$"
mv "$to.$$" "$to"
cp "$root/include/cluster_gossip.h" "$here/lib/"
# Go's caches of builds and test results ignore these two files, but not a source file.
sum=$(cat "$to" "$here/lib/cluster_gossip.h" | cksum)
printf '//go:build !gossip_shared\n\npackage lib\n\nvar checksum = "%s"\n' "$sum" >"$to.$$"
mv "$to.$$" "$here/lib/checksum.go"
echo "$to"
