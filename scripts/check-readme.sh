#!/bin/sh
# Runs the commands of README.md, and then those for the three designs in the manual. The ports 7001 to 7003 and 7101 to 7103 must be free.
set -eu
cd "$(dirname "$0")/.."

# The lines of the code blocks in the language $1, in the files that follow.
blocks() { language=$1 && shift && awk -v fence='```'"$language" '$0 == fence { on = 1; next } /^```$/ { on = 0 } on' "$@"; }
designs() { awk '/^## / { on = $0 == "## The three designs" } on' docs/internals/architecture.md; }
commands=$(designs | blocks sh README.md - | sed 's/ *#.*//')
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
    # Emptied here, so that the wait below cannot read the lines of the last cluster.
    : >"$log"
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

# Hides what differs between two runs of `make chat`.
generalise() { sed -E 's/(#invitation=admin:|kill -9 ).*/\1/; s/^n[123] /n /; s|logs in .*\. ctrl-c|logs in DATA. ctrl-c|'; }

check_output_of_chat() {
    sed -n '/^Open this link/,/kill -9/p' "$log" | generalise >"$data/printed"
    blocks text README.md | generalise | diff - "$data/printed"
}

while IFS= read -r command; do
    echo "README: $command"
    case $command in
    'make test') ;; # The caller of this script has run the tests.
    'make install') make --dry-run install ;; # A release build takes too long.
    'make textbook')
        start grep 'n3 leads n1 n2 n3' "$log"
        echo 'said in the textbook' | make textbook-client NAME=alice
        ;;
    'make chat')
        command="$command DATA=$data"
        start grep 'survive without it: kill -9' "$log"
        check_output_of_chat
        ;;
    'make cluster'*) start target/debug/roundtable status --connect 127.0.0.1:7001 --check ready ;;
    'make client'*) echo "said by: $command" | sh -c "$command" ;;
    *) sh -c "$command" </dev/null ;;
    esac
done <<END
$commands
END
echo "README: all commands work"
