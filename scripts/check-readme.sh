#!/bin/sh
# Runs the commands of README.md in the order in which they stand there. The ports 7001 to 7003 and 7101 to 7103 must be free.
set -eu
cd "$(dirname "$0")/.."

commands=$(awk '/^```sh$/ { on = 1; next } /^```$/ { on = 0 } on' README.md | sed 's/ *#.*//')
# Those of the paragraph on the three designs.
commands="$commands
$(grep -o 'make cluster DESIGN=raft\|make client NAME=alice' README.md)"
log=$(mktemp) data=$(mktemp -d)
cluster=
stop() {
    [ -z "$cluster" ] || kill -TERM "$cluster" 2>/dev/null || true
    wait
}
trap 'stop; rm -rf "$log" "$data"' EXIT

# Starts $command in place of the last cluster, and waits until the arguments succeed. It builds first, which takes minutes on a slow machine.
start() {
    stop
    sh -c "exec $command" >"$log" 2>&1 </dev/null &
    cluster=$!
    tries=0
    until "$@" >/dev/null 2>&1; do
        tries=$((tries + 1))
        if [ $tries -gt 6000 ] || ! kill -0 "$cluster" 2>/dev/null; then
            cat "$log" >&2
            echo "README: the cluster does not start" >&2
            exit 1
        fi
        sleep 0.1
    done
}

while IFS= read -r command; do
    echo "README: $command"
    case $command in
    'make test' | 'make test-all' | 'make textbook-test') ;; # The caller of this script has run the tests.
    'make install') make --dry-run install ;; # A release build takes too long.
    'make textbook') start grep 'n3 leads n1 n2 n3' "$log" ;;
    'make chat') command="$command DATA=$data" && start grep '#invitation=admin' "$log" ;;
    'make cluster'*) start target/debug/roundtable status --connect 127.0.0.1:7001 --check ready ;;
    'make client'* | 'make textbook-client'*) echo "said by: $command" | sh -c "$command" ;;
    *) sh -c "$command" </dev/null ;;
    esac
done <<END
$commands
END
echo "README: all commands work"
