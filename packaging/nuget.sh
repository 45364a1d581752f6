#!/usr/bin/env bash
# Called by ./package: builds the NuGet packages of the libraries and of the .NET tool.
set -euo pipefail
cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/.."
packages=artifacts/packages

pack() {
  echo "package: packing $*" >&2
  tools/dotnet-build pack "$@" -c Release -o $packages -v q --nologo -clp:ErrorsOnly >&2
}

# A tool package includes everything in its publish directory, so remove stale files.
rm -rf $packages/*.nupkg $packages/*.snupkg src/Barnabas.App/bin/Release/net11.0/publish src/Barnabas.App/bin/Release/net11.0/*/publish
mkdir -p artifacts/notices
notices=artifacts/notices/THIRD-PARTY-NOTICES.txt
packaging/notices.sh >$notices

for library in Client Client.Avro Client.JsonSchema Client.Protobuf Extensions.Hosting Embedded Embedded.Registry; do
  pack "packaging/Barnabas.$library"
done
pack src/Barnabas.Aspire.Hosting

# Users install one package that only refers to the platform packages: a native executable and a managed fallback.
if [[ $(uname -sm) == 'Linux x86_64' ]] && linker=$(command -v gcc || command -v clang); then
  dotnet restore src/Barnabas.App -r linux-x64 -p:Native=true -v q --nologo >&2
  packaging/notices.sh microsoft.netcore.app.runtime.nativeaot.linux-x64 microsoft.aspnetcore.app.runtime.linux-x64 >$notices
  pack src/Barnabas.App -p:Native=true
  pack src/Barnabas.App -r linux-x64 -p:Native=true -p:CppCompilerAndLinker="$(basename "$linker")"
  pack src/Barnabas.App -r linux-musl-x64 -p:SelfContained=false -p:UseAppHost=false
  pack src/Barnabas.App -r any
else
  echo 'package: skipping the native tool package, which needs Linux on x64 with gcc or clang' >&2
  pack src/Barnabas.App -p:ToolPackageRuntimeIdentifiers=any -p:CreateRidSpecificToolPackages=false
  pack src/Barnabas.App -r any
fi
ls $packages/*.nupkg
