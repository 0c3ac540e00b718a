#!/bin/sh
# What `make install` does: install.sh PREFIX BUILT
# BUILT is the folder with the libraries and the command. DESTDIR, LIBDIR and STRIP are those of
# bindings/cpp/install.sh.
set -eu
prefix=$1
built=$2
to=${DESTDIR:-}
libdir=${LIBDIR:-$prefix/lib}
# Other users must be able to read what root installs.
umask 022

system=linux extension=so
[ "$(uname -s)" != Darwin ] || system=darwin extension=dylib
"$(dirname "$0")/../bindings/cpp/install.sh" "$prefix" "$built/libcluster_gossip.$extension"

# The names under which the Go package looks for the static library (bindings/go/link.go).
processor=$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')
ln -sf libcluster_gossip.a "$to$libdir/libcluster_gossip_${system}_$processor.a"
if ldd --version 2>&1 | grep -q musl; then
    ln -sf libcluster_gossip.a "$to$libdir/libcluster_gossip_linux_${processor}_musl.a"
fi

install -d "$to$prefix/bin"
install -m 755 "$built/cluster-gossip" "$to$prefix/bin"
"${STRIP:-strip}" "$to$prefix/bin/cluster-gossip" ||
    echo "$0: ${STRIP:-strip} failed, so the command keeps its symbols" >&2

# The loader finds a library in /usr/local/lib only through its cache.
PATH=$PATH:/usr/sbin:/sbin
if [ -z "$to" ] && [ "$(id -u)" = 0 ] && ldconfig -vNX 2>/dev/null | grep -q "^$libdir:"; then
    ldconfig || echo "$0: ldconfig failed, so programs may not find the shared library" >&2
fi
echo "Installed the command, the libraries and the headers in $to$prefix."
