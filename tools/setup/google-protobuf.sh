#!/usr/bin/env bash
# Gets the C# sources of Google.Protobuf, and protoc, from Debian into build/google-protobuf.
#
# They build and test what needs Google.Protobuf where NuGet is out of reach. Installs nothing.
set -euo pipefail
out=$(cd "$(dirname "$0")/../.." && pwd)/build/google-protobuf
[[ ! -e $out/complete ]] || exit 0
rm -rf "$out"
mkdir -p "$out/apt/sources" "$out/apt/lists/partial" "$out/include/google/protobuf" "$out/protoc"
cd "$out/apt"
# Each mirror of Debian's packages has their sources too.
sed 's/^Types: deb$/Types: deb-src/' /etc/apt/sources.list.d/debian.sources >sources/debian.sources
options=(-o "Dir::Etc::SourceParts=$PWD/sources" -o Dir::Etc::SourceList=/dev/null
    -o "Dir::State::Lists=$PWD/lists" -o APT::Sandbox::User=root)
apt-get "${options[@]}" -qq update
apt-get "${options[@]}" -qq source --download-only protobuf
dpkg-source --no-check --skip-patches -x protobuf_*.dsc source
mv source/csharp/src/Google.Protobuf "$out/csharp"
cp source/src/google/protobuf/any.proto "$out/include/google/protobuf"
apt-get -qq -o APT::Sandbox::User=root download protobuf-compiler libprotoc32 libprotobuf32
for package in *.deb; do
    dpkg-deb -x "$package" "$out/protoc"
done
rm -rf "$out/apt"
touch "$out/complete"
