#!/usr/bin/env bash
# Runs the `dotnet` that tools/setup.sh has found or installed: tools/dotnet.sh ARGUMENT...
#
# `tools/dotnet.sh --root` prints its folder, which has the compiler and the frameworks.
set -euo pipefail
installed=$(cd "$(dirname "$0")/.." && pwd)/build/dotnet
if [[ ! -x $installed/dotnet ]]; then
    echo "the .NET SDK is missing: tools/setup.sh test installs it" >&2
    exit 1
fi
# Older versions of macOS have no `readlink -f`.
dotnet=$installed/dotnet
while [[ -L $dotnet ]]; do
    link=$(readlink "$dotnet")
    dotnet=$(cd -P "${dotnet%/*}" && cd -P "$(dirname "$link")" && pwd)/${link##*/}
done
if [[ ${1:-} == --root ]]; then
    dirname "$dotnet"
    exit
fi
export DOTNET_ROOT=${dotnet%/*} DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1
# An SDK that setup.sh has installed has all references that the projects need, so that they build
# without NuGet.
#
# .NET needs the library ICU, for languages and countries. That SDK brings its own from conda-forge,
# and any other one uses the system's. Invariant globalization stays off, as it is for most users.
if [[ $dotnet == "$installed"/* ]]; then
    export ClusterGossipOffline=${ClusterGossipOffline:-true}
fi
# The compiler and the formatter exit before recompiling their hot methods pays off, and spinning
# threads take CPU time from parallel builds.
if [[ ${1:-} == format || ${2:-} == */csc.dll ]]; then
    export DOTNET_TieredCompilation=0 DOTNET_gcServer=0 DOTNET_GCgen0size=4000000
    export DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0
fi
exec "$dotnet" "$@"
