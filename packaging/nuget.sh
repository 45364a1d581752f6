#!/usr/bin/env bash
# Called by ./package: packs what .NET people install, the libraries and the tool barnabas.
set -euo pipefail
cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/.."
packages=artifacts/packages

pack() {
  echo "package: packing $*" >&2
  dotnet pack "$@" -c Release -o $packages -v q --nologo -clp:ErrorsOnly >&2
}

# A tool is packed from its publish folder, whatever lies in it.
rm -rf $packages/*.nupkg $packages/*.snupkg src/Barnabas.App/bin/Release/net10.0/publish src/Barnabas.App/bin/Release/net10.0/*/publish
mkdir -p artifacts/notices
cat packaging/third-party-notices.txt "$(dirname "$(readlink -f "$(command -v dotnet)")")/ThirdPartyNotices.txt" >artifacts/notices/THIRD-PARTY-NOTICES.txt

for library in Client Extensions.Hosting Embedded; do
  pack "packaging/Barnabas.$library"
done

# People name one package, which only points at others: a native program where one can be compiled, and one that runs on .NET.
if [[ $(uname -sm) == 'Linux x86_64' ]] && linker=$(command -v gcc || command -v clang); then
  pack src/Barnabas.App -p:Native=true
  pack src/Barnabas.App -r linux-x64 -p:Native=true -p:CppCompilerAndLinker="$(basename "$linker")"
  pack src/Barnabas.App -r linux-musl-x64 -p:SelfContained=false -p:UseAppHost=false
  pack src/Barnabas.App -r any
else
  echo 'package: the tool gets no native program, which takes Linux on x64 with gcc or clang' >&2
  pack src/Barnabas.App -p:ToolPackageRuntimeIdentifiers=any -p:CreateRidSpecificToolPackages=false
  pack src/Barnabas.App -r any
fi
ls $packages/*.nupkg
