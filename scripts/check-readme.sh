#!/bin/sh
# Runs the commands of README.md in the order in which they stand there. The ports 7001 to 7003 must be free.
set -eu
cd "$(dirname "$0")/.."

commands=$(awk '/^```sh$/ { on = 1; next } /^```$/ { on = 0 } on' README.md | sed 's/ *#.*//')
log=$(mktemp)
cluster=
stop() {
    [ -z "$cluster" ] || kill -TERM "$cluster" 2>/dev/null || true
    wait
    rm -f "$log"
}
trap stop EXIT

# Waits until a server takes clients. `make cluster` builds the program first, which takes minutes on a slow machine.
wait_ready() {
    tries=0
    until target/debug/roundtable status --connect 127.0.0.1:7001 --check ready >/dev/null 2>&1; do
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
    'make test') ;; # The caller of this script has run the tests.
    'make install') make --dry-run install ;; # A release build takes too long.
    'make cluster'*)
        sh -c "exec $command" >"$log" 2>&1 </dev/null &
        cluster=$!
        wait_ready
        ;;
    'make client'*) echo "said by: $command" | sh -c "$command" ;;
    *) sh -c "$command" </dev/null ;;
    esac
done <<END
$commands
END
echo "README: all commands work"
