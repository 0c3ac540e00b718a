#!/bin/sh
# Runs a Windows program under Wine: wine.sh PROGRAM ARGUMENT...
#
#     wine.sh --prepare            creates the prefix in build/wine; run it first
#     wine.sh --server OPTION...   runs the wineserver of that prefix
set -eu
WINEPREFIX=$(cd "$(dirname "$0")/../.." && pwd)/build/wine
export WINEPREFIX WINEDEBUG="${WINEDEBUG:--all}" LC_ALL=C.UTF-8
# Python 3.12 crashes in the WMI of Wine 8, and the crash dialog would wait for a click.
export WINEDLLOVERRIDES=wbemprox,winedbg.exe=
wine=/usr/lib/wine/wine64
server=/usr/lib/wine/wineserver64
case $1 in
--prepare) ;;
--server) shift && exec "$server" "$@" ;;
*)
    # A randomized heap sometimes covers an address that Wine needs, and CreateProcess then fails
    # with error 1359. Some containers forbid turning randomization off.
    if setarch -R true 2>/dev/null; then exec setarch -R "$wine" "$@"; fi
    exec "$wine" "$@"
    ;;
esac

random=$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll
[ ! -e "$random" ] || exit 0
mkdir -p "$WINEPREFIX"
# Keeps Wine from offering to download Mono and Gecko.
WINEDLLOVERRIDES=mscoree,mshtml= "$wine" winecfg -v win10
"$server" --wait
# Rust and Go get random numbers from this library, which Wine 8 lacks.
[ -e "$random" ] || x86_64-w64-mingw32-gcc -shared -xc - -o "$random" -ladvapi32 <<'C'
#include <windows.h>
BOOLEAN NTAPI SystemFunction036(PVOID, ULONG);
__declspec(dllexport) BOOL WINAPI ProcessPrng(PBYTE bytes, SIZE_T count) {
    return SystemFunction036(bytes, (ULONG)count);
}
C
