# shellcheck shell=bash disable=SC2034 # The scripts that source this file use its variables.
# The common start of image.sh and deb.sh, which repackage the archive of the platform in $1.
umask 022
export LC_ALL=C
platform=$1
architecture=${platform#linux-}
architecture=${architecture/x64/amd64}
version=$(sed -n 's|.*<Version>\(.*\)</Version>.*|\1|p' Directory.Build.props)
description='Event streaming platform compatible with Apache Kafka'
export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date +%s)}

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

unpack_archive() { # PLATFORM FOLDER
  mkdir -p "$2"
  tar -xzf "artifacts/packages/barnabas-$version-$1.tar.gz" -C "$2" --strip-components=1
}
