#!/usr/bin/env bash
# Runs a target of make, and prints its result with its elapsed and processor time. The line is also appended to the file $STAGES.
#
#   usage: scripts/stage.sh TARGET [VARIABLE=VALUE ...]
set -uo pipefail

TIMEFORMAT='%0R %0U %0S'
status=0 result=ok
times=$(mktemp)
trap 'rm -f "$times"' EXIT
{ time make --no-print-directory "$@" 2>&9 9>&-; } 9>&2 2>"$times" || status=1 result=FAILED
read -r elapsed user system < <(tail -n 1 "$times")
printf 'stage %-16s %-6s %5d s, %5d s of processor time\n' "$1" "$result" "$elapsed" $((user + system)) | tee -a "${STAGES:-/dev/null}"
exit "$status"
