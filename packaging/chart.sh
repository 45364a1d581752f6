#!/usr/bin/env bash
# Called by ./package: builds the Helm chart, with the alert rules and the dashboard.
# usage: chart.sh [OUTPUT-DIRECTORY]
set -euo pipefail
cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/.."
PATH=$PATH:$PWD/artifacts/kubernetes/bin
output=${1:-artifacts/packages}
version=$(sed -n 's|.*<Version>\(.*\)</Version>.*|\1|p' Directory.Build.props)

folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cp -r packaging/chart "$folder/barnabas"
cp LICENSE NOTICE packaging/monitoring/{alerts.yaml,dashboard.json} "$folder/barnabas"
find "$folder" -exec touch -t 200001010000 {} +
rm -f "$output"/barnabas-*.tgz
helm package "$folder/barnabas" --version "$version" --app-version "$version" --destination "$output" >/dev/null
echo "$output/barnabas-$version.tgz"
