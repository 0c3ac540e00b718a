#!/usr/bin/env bash
# Makes the NuGet package Google.Protobuf from Debian's sources: google-protobuf.sh FOLDER
#
# Only for building and testing packages that need it where NuGet is out of reach.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
folder=$1
# The version that ClusterGossip.Protobuf asks for. Debian's is a later one of the same series.
project=$here/../bindings/csharp/ClusterGossip.Protobuf/ClusterGossip.Protobuf.csproj
version=$(sed -n 's/.*"Google.Protobuf" Version="\(.*\)".*/\1/p' "$project")
[[ ! -e $folder/Google.Protobuf.$version.nupkg ]] || exit 0

"$here/../tools/setup/google-protobuf.sh"
source=$folder/google-protobuf
rm -rf "$source"
mkdir -p "$folder"
cp -r "$here/../build/google-protobuf/csharp" "$source"
cp "$here/google-protobuf.csproj" "$source/Google.Protobuf.csproj"
"$here/../tools/dotnet.sh" pack "$source" --output "$folder" \
    "-p:Version=$version" "-p:RestoreSources=$source" \
    "-p:AfterMicrosoftNETSdkTargets=$here/references.targets"
