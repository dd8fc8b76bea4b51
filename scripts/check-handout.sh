#!/bin/sh
# Follows a new handout as a student would: all is graded as missing, the real solutions pass the labs and run
# their experiments, and two people chat.
set -eu

root=$(pwd)
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
make --no-print-directory handout "TO=$folder/handout"
if grep -qs -e 'fn handle_' -e 'self\.durable' "$folder/handout/playground.html"; then
    echo "the handout's playground shows solutions" >&2
    exit 1
fi
# Nobody reads a backtrace here, and the builds are quicker without line tables.
export CARGO_TARGET_DIR="$root/target/handout" CARGO_PROFILE_DEV_DEBUG=false
# The first builds begin with the dependencies that the check of the labs has compiled. The handout's own files are newer, and are compiled anew.
compiled=$root/target/course/build/debug
if [ -d "$compiled" ] && [ ! -d "$CARGO_TARGET_DIR" ]; then
    for copy in "$CARGO_TARGET_DIR/debug" "$CARGO_TARGET_DIR/course/build/debug"; do
        mkdir -p "$copy"
        cp -Rp "$compiled/build" "$copy"
    done
fi
cd "$folder/handout"

expect_todo() {
    if make "$@" >../report 2>&1 || ! grep -q 'a todo!()' ../report; then
        cat ../report
        exit 1
    fi
    echo "ok    make $* stops at a todo!()"
}

expect_experiment() {
    make experiment "LAB=$1" >../report
    grep "$2" ../report || { cat ../report && exit 1; }
}

# MINE=1 builds the grader from the handout's source, and without it the compiled one runs.
expect_todo project PROJECT=node MINE=1
expect_todo project PROJECT=raft
for lab in framing vector-clock hold-back failure-detector election total-order gossip; do
    expect_todo grade "LAB=$lab"
    grep -rl "// LAB $lab:" textbook course/programs | while read -r file; do cp "$root/$file" "$file"; done
    make grade "LAB=$lab"
    case $lab in
    framing) expect_experiment "$lab" 'bob receives "At noon?"' ;;
    vector-clock) expect_experiment "$lab" 'n3 at .* gets "Yes!" {alice: 1, bob: 1' ;;
    hold-back) expect_experiment "$lab" 'n3 shows carol "Yes!"' ;;
    failure-detector) expect_experiment "$lab" 'n2 gives up n1' ;;
    election) expect_experiment "$lab" 'n1 knows that n4 leads' ;;
    esac
done
cargo test --quiet --locked
for package in textbook textbook-raft textbook-gossip; do cargo build --quiet --locked --package "$package"; done
cd "$root"
HANDOUT=$folder/handout python3 -B -m unittest discover --verbose --start-directory course/tests
