#!/usr/bin/env bash
# Cargo runs each test program of `make test-all` through this script. It appends the seconds and the name of each test to the file $TEST_TIMES,
# and the name of each failed test to the file $FAILED_TESTS.
#
#   usage: scripts/timed-test.sh PROGRAM [ARGUMENT...]
set -u

# Rustdoc's programs take no arguments.
case ${TEST_TIMES:+$1} in
*/build/*/out/*) ;;
*) exec "$@" ;;
esac

program=$1 results=$(mktemp)
shift
trap 'rm -f "$results"' EXIT
# The test harness of a stable Rust reports times only with this variable. The program is already built, and was built without it.
RUSTC_BOOTSTRAP=1 "$program" -Z unstable-options --report-time --logfile "$results" "$@"
status=$?
name=${program##*/}
sed -n "s/^[a-z]* \(.*\) <\([0-9.]*\)s>\$/\2 ${name%-*} \1/p" "$results" >>"$TEST_TIMES"
sed -n "s/^failed /FAILED ${name%-*} /p" "$results" >>"${FAILED_TESTS:-/dev/null}"
exit $status
