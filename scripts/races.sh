#!/usr/bin/env bash
# Repeats stages of the tests beside a busy processor, and counts the failures of each test. CI never repeats a test.
#
#   scripts/races.sh ROUNDS "STAGE ..." [VARIABLE=VALUE ...]
#
# The output of each failed stage stays in target/races.
set -euo pipefail
rounds=$1 stages=$2 folder=target/races
shift 2
rm -rf "$folder" && mkdir -p "$folder" && : >"$folder/failures"

while :; do :; done &
busy=$!
trap 'kill "$busy"' EXIT

for round in $(seq "$rounds"); do
    for stage in $stages; do
        log=$folder/$stage-$round.log
        if make --no-print-directory "$stage" "$@" >"$log" 2>&1 </dev/null; then
            echo "round $round: $stage passed" && rm "$log"
        else
            echo "round $round: $stage failed; see $log"
            # The lines of Python's unittest, and those of cargo. A stage that names no test counts by itself.
            sed -nE 's/^(FAIL|ERROR): [^ ]+ \(([^)]+)\).*/\2/p; s/^---- (.+) stdout ----$/\1/p' "$log" | sort -u | grep . >>"$folder/failures" ||
                echo "$stage" >>"$folder/failures"
        fi
    done
done

printf '\nFailures in %d rounds:\n' "$rounds"
sort "$folder/failures" | uniq -c | sort -rn | grep . && exit 1
echo none
