#!/usr/bin/env bash
# Succeeds if the configured NuGet feeds serve third-party packages.
#
# Set ClusterGossipOffline to true or false to give the answer without a network request.
set -euo pipefail
case ${ClusterGossipOffline:-} in
true) exit 1 ;;
false) exit 0 ;;
esac
root=$(cd "$(dirname "$0")/../.." && pwd)
# Inside the repository, so that the same nuget.config files apply as to its projects.
probe=$(mktemp -d "$root/build/nuget-probe.XXXXXX")
trap 'rm -rf "$probe"' EXIT
cat >"$probe/probe.csproj" <<'XML'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup><TargetFramework>net8.0</TargetFramework></PropertyGroup>
  <ItemGroup><PackageDownload Include="Proto.Cluster" Version="[1.8.0]" /></ItemGroup>
</Project>
XML
timeout 120 "$root/tools/dotnet.sh" restore "$probe" --packages "$probe/packages" --no-cache \
    --disable-build-servers >"$root/build/nuget-probe.log" 2>&1
