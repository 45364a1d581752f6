# shellcheck shell=bash disable=SC2034 # The scripts that source this file use its variables.
# The common start of the workflows' scripts, which run in the root of the repository.
set -euo pipefail
shopt -s inherit_errexit

version=$(sed -n 's|.*<Version>\(.*\)</Version>.*|\1|p' Directory.Build.props)
packages=$PWD/artifacts/packages
scratch=$(mktemp -d)

fail() { echo "${0##*/}: $1" >&2; exit 1; }

# A script can replace this function. Its argument is the script's exit code.
clean_up() { :; }
trap 'clean_up $? || true; rm -rf "$scratch"' EXIT

# Repeats a command until it succeeds.
retry() { # SECONDS COMMAND...
  local deadline=$((SECONDS + $1))
  until "${@:2}"; do
    ((SECONDS < deadline)) || fail "'${*:2}' has not succeeded within $1 seconds; see the output above"
    sleep 5
  done
}

# Runs a command, and compares its output with a text.
expect() { # TEXT COMMAND...
  local output
  output=$(timeout 120 "${@:2}") || fail "'${*:2}' has failed with code $?; see the output above"
  [[ $output == "$1" ]] || fail "'${*:2}' printed '$output' instead of '$1'"
}
