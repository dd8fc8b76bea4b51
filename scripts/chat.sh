#!/bin/sh
# Runs a team's chat on this machine until ctrl-c: servers of the design raft on loopback, closed to guests.
#
#   usage: scripts/chat.sh PROGRAM DATA PORT1 PORT2 PORT3 [OPTION...]
#
# The options are handed to every server. Server n1 keeps its data in DATA/n1 and its log in DATA/n1.log, and so on.
# The first admin has the user name $FIRST_ADMIN, by default admin. A user name cannot be changed later.
# A server that ends is started again after $RESTART_AFTER_S seconds, 10 by default, so that links to its page keep working.
set -eu

program=$1 data=$2 address1=127.0.0.1:$3 address2=127.0.0.1:$4 address3=127.0.0.1:$5
shift 5
addresses=$address1,$address2,$address3
other_ports='To use other ports: make chat PORT1=8001 PORT2=8002 PORT3=8003
A second chat beside the first also needs its own folder: add DATA=data/second'
admin=${FIRST_ADMIN:-admin}
restart_after_s=${RESTART_AFTER_S:-10}
# These would make the operator's commands below speak TLS, or go to another chat.
unset ROUNDTABLE_KEY ROUNDTABLE_KEY_FILE ROUNDTABLE_TLS ROUNDTABLE_CONNECT ROUNDTABLE_CONFIG

# The functions take the number of a server. Its process is in pid1, pid2 or pid3, and its address in address1 and so on.
pid_of() { eval "echo \"\${pid$1:-}\""; }
address_of() { eval "echo \"\$address$1\""; }
runs() { kill -0 "$(pid_of "$1")" 2>/dev/null; }
passes() { "$program" status --connect "$(address_of "$1")" --check "$2" >/dev/null 2>&1; }
operate() { "$program" "$@" --connect "$addresses"; }

start() {
    number=$1
    shift
    "$program" server --design raft --no-discovery --peers "$addresses" --id "n$number" \
        --listen "$(address_of "$number")" --data "$data/n$number" "$@" </dev/null >>"$data/n$number.log" 2>&1 &
    eval "pid$number=$!"
}

stop_all() {
    trap '' INT TERM HUP
    # Repeated, because a process that is just starting can miss a signal.
    while runs 1 || runs 2 || runs 3; do
        for number in 1 2 3; do kill -TERM "$(pid_of "$number")" 2>/dev/null || true; done
        sleep 1
    done
    [ "$(cat data/addresses 2>/dev/null)" != "$addresses" ] || [ -z "${has_begun:-}" ] || rm data/addresses
}

fail() { printf '%s\n' "$@" >&2 && exit 1; }

# Waits until the server accepts clients. Returns at once if a server has ended, because a majority may then never form.
await_ready() {
    until passes "$1" ready; do
        runs 1 && runs 2 && runs 3 || return 0
        sleep 0.2
    done
}

print_leader() {
    leader=$(operate status 2>/dev/null | sed -n 's/^leader  *n\([123]\)$/\1/p')
    if [ -n "$leader" ] && runs "$leader"; then
        echo "n$leader is the leader. To see the chat survive without it: kill -9 $(pid_of "$leader")"
    fi
}

state_of_chat() {
    if [ "$(for server in 1 2 3; do ! runs $server || echo; done | wc -l)" -ge 2 ]; then
        echo 'The other two carry on.'
    else
        echo 'Without a majority, new messages wait in the browsers.'
    fi
}

# A link for the first admin, until one has been used. Afterwards, the way to log in.
print_way_in() {
    accounts=$(operate user list)
    case $(echo "$accounts" | awk -v admin="$admin" '$1 == admin { print $3 } NR == 2 { any = 1 } END { if (!any) print "nobody" }') in
    nobody) invitation=$(operate user add "$admin" --role admin --invite 2>&1) || fail "$invitation" ;;
    invited)
        invitation=$(operate user passwd "$admin" --invite 2>&1) || fail "$invitation"
        echo "The chat has kept its data, and the account $admin has no password yet."
        ;;
    *)
        printf 'The chat has kept its data. Log in as %s, or with your own account:\n\n  http://%s/\n\n' "$admin" "$address1"
        printf 'If you forgot the password: %s user passwd %s --invite --connect %s\n' "$program" "$admin" "$address1"
        return
        ;;
    esac
    printf 'Open this link to log in as the first admin:\n\n  %s\n' "$(echo "$invitation" | grep -o 'http[^ ]*#invitation=[^ ]*')"
}

# Another Roundtable would answer the questions below in place of these servers.
for number in 1 2 3; do
    ! passes $number alive || fail "Roundtable already runs at $(address_of $number). Stop it with ctrl-c in its terminal." "$other_ports"
done

trap stop_all EXIT
trap 'exit 0' INT TERM HUP
mkdir -p "$data" data
for number in 1 2 3; do start $number "$@"; done
for number in 1 2 3; do await_ready $number; done
for number in 1 2 3; do
    runs $number || fail "n$number did not start: $(sed -n 's/^roundtable: //p' "$data/n$number.log" | tail -n 1)" "$other_ports"
done
# `make status` and its like look here.
echo "$addresses" >data/addresses
has_begun=yes

echo
print_way_in
printf '\nThree servers run, with their data and logs in %s. ctrl-c stops them.\n' "$data"
echo "Run commands that ask the servers like this: $program user list --connect $address1"
print_leader

# A server that has ended has a countdown in seconds, in pause1 and so on. It is negative while that server starts.
while sleep 1; do
    for number in 1 2 3; do
        pause=$(eval "echo \"\${pause$number:-}\"")
        if runs $number; then
            if [ -n "$pause" ] && passes $number ready; then pause='' && echo "n$number is back." && print_leader; fi
        elif [ "${pause:--1}" -lt 0 ]; then
            pause=$restart_after_s
            echo "n$number has ended, and starts again in $pause s. $(state_of_chat)"
        else
            pause=$((pause - 1))
            [ $pause -gt 0 ] || { pause=-1 && start $number "$@"; }
        fi
        eval "pause$number=$pause"
    done
done
