#!/bin/sh
# Follows a new handout as a student would: all is graded as missing, and the real solutions pass the labs.
set -eu

root=$(pwd)
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cargo run --quiet --locked --package course handout "$folder/handout"
export CARGO_TARGET_DIR="$root/target/handout"
cd "$folder/handout"

expect_todo() {
    if make "$@" >../report 2>&1 || ! grep -q 'a todo!()' ../report; then
        cat ../report
        exit 1
    fi
    echo "ok    make $* stops at a todo!()"
}

expect_todo project PROJECT=node
expect_todo project PROJECT=raft
for lab in framing vector-clock hold-back failure-detector election gossip; do
    expect_todo grade "LAB=$lab"
    file=$(grep -rl "// LAB $lab:" textbook)
    cp "$root/$file" "$file"
    make grade "LAB=$lab"
done
cargo test --quiet --locked
