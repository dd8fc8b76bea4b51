#!/usr/bin/env bash
# Repeats stages of the tests beside a busy processor, and counts the failures of each test. CI never repeats a test.
#
#   scripts/races.sh ROUNDS AT_ONCE "STAGE ..." [VARIABLE=VALUE ...]
#
# AT_ONCE stages run side by side, as in CI. The output of each failed stage stays in target/races.
set -euo pipefail
rounds=$1 at_once=$2 stages=$3 folder=target/races
shift 3
variables=("$@")
rm -rf "$folder" && mkdir -p "$folder" && : >"$folder/failures"

run_stage() {
    local round=$1 stage=$2 began=$SECONDS log=$folder/$2-$1.log
    if make --no-print-directory "$stage" "${variables[@]}" >"$log" 2>&1 </dev/null; then
        echo "round $round: $stage passed in $((SECONDS - began)) s" && rm "$log"
    else
        echo "round $round: $stage failed; see $log"
        # The lines of Python's unittest, and those of cargo. A stage that names no test counts by itself.
        sed -nE 's/^(FAIL|ERROR): [^ ]+ \(([^)]+)\).*/\2/p; s/^---- (.+) stdout ----$/\1/p' "$log" | sort -u | grep . >>"$folder/failures" ||
            echo "$stage" >>"$folder/failures"
    fi
}

while :; do :; done &
busy=$!
trap 'kill "$busy"' EXIT

# In a shell of its own, so that `wait` does not wait for the busy loop.
(
    for round in $(seq "$rounds"); do
        for stage in $stages; do
            while [ "$(jobs -rp | wc -l)" -ge "$at_once" ]; do wait -n || true; done
            run_stage "$round" "$stage" &
        done
    done
    wait
)

printf '\nFailures in %d rounds:\n' "$rounds"
sort "$folder/failures" | uniq -c | sort -rn | grep . && exit 1
echo none
