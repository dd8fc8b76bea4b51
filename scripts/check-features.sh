#!/usr/bin/env bash
# Fails if the laboratory or the tests need other features of a package than the program does. Cargo would then build that package again,
# and all that depends on it. The remedy is to turn the feature on in Cargo.toml.
set -euo pipefail
cd "$(dirname "$0")/.."

packages() { cargo tree --locked --prefix none --format '{p} {f}' "$@" | sed 's/ (\*)$//' | sort -u; }
program=$(packages --package roundtable --edges normal,build)
laboratory=$(packages --package roundtable-lab --edges normal,build)
tests=$(packages --workspace)
twice=$(
    comm -23 <(echo "$program") <(echo "$laboratory")
    # The tests of the laboratory plant faults.
    comm -23 <(echo "$program") <(echo "$tests") | sed '/^roundtable /d'
)
if [ -n "$twice" ]; then
    printf 'these packages are built twice, with different features:\n%s\n' "$twice" >&2
    exit 1
fi
