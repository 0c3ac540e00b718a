#!/bin/sh
# Installs libraries, headers, pkg-config and CMake files for C and C++: install.sh PREFIX [LIBRARY]
# DESTDIR is prepended to every path that it writes. LIBRARY: the .so or .dylib in target/release.
# The static library beside LIBRARY is installed too. Removes debug information if there is a strip
# (STRIP names another one). LIBDIR is the folder for libraries, PREFIX/lib by default.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../.." && pwd)
if [ $# -lt 1 ] || [ $# -gt 2 ]; then
    echo "usage: $0 PREFIX [LIBRARY]" >&2
    exit 2
fi
prefix=$1
extension=so
[ "$(uname -s)" != Darwin ] || extension=dylib
library=${2:-$root/target/release/libcluster_gossip.$extension}
case $prefix in
    /*) ;;
    *) echo "$0: PREFIX must be an absolute path" >&2; exit 2 ;;
esac

version=$(sed -n 's/^version *= *"\([^"]*\)".*/\1/p' "$root/Cargo.toml" | head -n 1)
if [ -z "$version" ]; then
    echo "$0: no version in Cargo.toml" >&2
    exit 1
fi
libdir=${LIBDIR:-$prefix/lib}
includedir=$prefix/include
to=${DESTDIR:-}
# The library decides, because packages for macOS are built on Linux.
case $library in
    *.dylib)
        file=libcluster_gossip.$version.dylib soname=libcluster_gossip.1.dylib
        plain=libcluster_gossip.dylib static=$(dirname "$library")/libcluster_gossip.a
        # The install name starts with @rpath, so programs need a search path.
        strip_shared=-x libs='-Wl,-rpath,${libdir}' static_libs=
        ;;
    *)
        file=libcluster_gossip.so.$version soname=libcluster_gossip.so.1
        plain=libcluster_gossip.so static=${library%.so*}.a
        strip_shared=--strip-unneeded libs=-pthread static_libs='-lutil -lrt -lpthread -lm -ldl -lc'
        ;;
esac

install -d "$to$libdir/pkgconfig" "$to$libdir/cmake/cluster_gossip" "$to$includedir/cluster_gossip"
install -m 755 "$library" "$to$libdir/$file"
if [ -n "$(find -H "$root/include/cluster_gossip.h" -newer "$library")" ]; then
    echo "$0: $library is older than include/cluster_gossip.h and may lack functions;" \
        "run make build and install again" >&2
fi
[ ! -f "$static" ] || install -m 644 "$static" "$to$libdir/libcluster_gossip.a"
if command -v "${STRIP:-strip}" >/dev/null; then
    without_debug_information() {
        "${STRIP:-strip}" "$1" "$2" ||
            echo "$0: ${STRIP:-strip} failed, so $2 keeps its debug information;" \
                "STRIP names another strip" >&2
    }
    without_debug_information "$strip_shared" "$to$libdir/$file"
    [ ! -f "$static" ] || without_debug_information -S "$to$libdir/libcluster_gossip.a"
else
    echo "$0: there is no ${STRIP:-strip}, so the libraries keep their debug information" >&2
fi
[ ! -f "$static" ] || "$root/bindings/c/hide-symbols.sh" "$to$libdir/libcluster_gossip.a"
# Programs load the library by its SONAME. The linker looks for the plain name.
ln -sf "$file" "$to$libdir/$soname"
ln -sf "$soname" "$to$libdir/$plain"
install -m 644 "$root/include/cluster_gossip.h" "$here/cluster_gossip.hpp" "$to$includedir"
install -m 644 "$here"/cluster_gossip/*.h "$here"/cluster_gossip/*.hpp \
    "$to$includedir/cluster_gossip"

# The CMake files find the prefix from where they are, so that the installed tree may be moved.
up=$(printf '%s\n' "${libdir#"$prefix"/}" | sed 's|[^/][^/]*|..|g')
fill() {
    sed -e "s|@PREFIX@|$prefix|g" -e "s|@LIBDIR@|$libdir|g" -e "s|@INCLUDEDIR@|$includedir|g" \
        -e "s|@LIBS@|$libs|g" -e "s|@STATIC_LIBS@|$static_libs|g" \
        -e "s|@VERSION@|$version|g" -e "s|@UP@|$up|g" "$1" >"$2"
}
fill "$here/cluster_gossip.pc.in" "$to$libdir/pkgconfig/cluster_gossip.pc"
for name in cluster_gossip-config cluster_gossip-config-version; do
    fill "$here/$name.cmake.in" "$to$libdir/cmake/cluster_gossip/$name.cmake"
done
