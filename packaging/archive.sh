#!/usr/bin/env bash
# Called by ./package: builds the archive for one platform, such as linux-x64. Without --profile-guided, the build is reproducible.
set -euo pipefail
cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/.."
platform=$1
version=$(sed -n 's|.*<Version>\(.*\)</Version>.*|\1|p' Directory.Build.props)
name=barnabas-$version-$platform
folder=artifacts/packages/.$platform/$name

fail() { echo "package: $1" >&2; exit 1; }

case $platform in
  linux-x64 | linux-arm64)
    runtime=microsoft.netcore.app.runtime.nativeaot.$platform
    # The SDK links with clang by default, but gcc is installed more often.
    if [[ $platform == linux-arm64 && $(uname -m) != aarch64 ]]; then
      linker=("-p:CppCompilerAndLinker=$PWD/packaging/link-arm64" -p:ObjCopyName=aarch64-linux-gnu-objcopy)
    else
      linker=(-p:CppCompilerAndLinker=gcc)
    fi
    options=(-p:Native=true "${linker[@]}")
    ;;
  *)
    runtime=microsoft.netcore.app.runtime.$platform
    options=(--self-contained -p:PublishSingleFile=true -p:CopyOutputSymbolsToPublishDirectory=false
      -p:AllowedReferenceRelatedFileExtensions=none)
    ;;
esac

echo "package: building $name" >&2
trap 'rm -rf "${folder%/*}"' EXIT
rm -rf "${folder%/*}" artifacts/packages/barnabas-*-"$platform"{,.symbols}.tar.gz
mkdir -p "$folder"
publish() {
  tools/dotnet-build publish src/Barnabas.App -c Release -r "$platform" "${options[@]}" "$@" -v q --nologo -clp:ErrorsOnly >&2 ||
    fail "the build for $platform failed; see the compiler output above"
}

# Linux maps 64 KB of the file around each function that runs, so a broker touches fewer pages if those functions are adjacent.
if [[ ${2:-} == --profile-guided && $platform == linux-x64 ]]; then
  profile=$PWD/${folder%/*}/profile
  publish -o "$profile" -p:StripSymbols=false -p:NativeDebugSymbols=false
  bench/instructions --program "$profile/barnabas" --order "$profile/order" >&2 || fail 'the profiling run failed; see the output above'
  options+=("-p:IlcOrderFile=$profile/order")
fi
publish -o "$folder"

write_archive() { # FILE GZIP_LEVEL
  local archive=artifacts/packages/$1
  tar --create --sort=name --mtime='2000-01-01 UTC' --owner=0 --group=0 --numeric-owner --mode='u=rwX,go=rX' \
    --directory "${folder%/*}" "$name" | gzip -n "$2" >"$archive.new"
  mv "$archive.new" "$archive"
  echo "$archive"
}

cp CHANGELOG.md LICENSE NOTICE packaging/server.properties "$folder"
# Error messages cite the pages of the manual by their paths.
cp -r docs "$folder"
rm "$folder/docs/build"
packaging/notices.sh "$runtime" "microsoft.aspnetcore.app.runtime.$platform" >"$folder/THIRD-PARTY-NOTICES.txt"
if [[ $platform == linux-x64 || $platform == linux-arm64 ]]; then
  cp packaging/barnabas.service packaging/Dockerfile packaging/compose.yaml "$folder"
  cp -r packaging/container "$folder"
fi

write_archive "$name.tar.gz" -9

# The debug symbols are several times as large as the program, and only a debugger or a profiler reads them.
if [[ $platform == linux-x64 || $platform == linux-arm64 ]]; then
  rm -r "${folder:?}"/*
  cp "src/Barnabas.App/bin/Release/net11.0/$platform/native/barnabas.dbg" "$folder"
  write_archive "$name.symbols.tar.gz" -4
fi
