#!/usr/bin/env bash
# Prints the third-party notices of the program. The arguments are the restored NuGet packages of the runtimes that it contains.
set -euo pipefail
cat "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/third-party-notices.txt"
packages=$(dotnet nuget locals global-packages --list | sed 's/^[^:]*: *//')
for runtime in "$@"; do
  printf '\n%s\nThe notices of %s:\n\n' "$(printf '=%.0s' {1..80})" "$runtime"
  cat "$(printf '%s\n' "$packages/$runtime"/*/THIRD-PARTY-NOTICES.TXT | sort -V | tail -1)"
done
