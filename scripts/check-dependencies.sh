#!/bin/sh
# Fails when an async runtime is among the dependencies: this project runs on plain threads.
set -eu

tree=$(cargo tree --locked --edges normal,build,dev --prefix none --format '{p}')
# What any member builds, on any system and with any feature. Cargo.lock has more: optional dependencies that nothing turns on.
# Cargo.lock holds js-sys at 0.3.107, because 0.3.109 names tokio for Emscripten. No program of this project is built with js-sys.
all=$(cargo tree --locked --workspace --all-features --target all -e normal,build,dev --prefix none --format '{p}')
found=$(printf '%s\n' "$all" |
    awk '{ print $1 }' | sort -u |
    grep -E '^(tokio|tokio-.*|async-std|async-io|async-executor|smol|mio|futures-executor)$' || true)
if [ -n "$found" ]; then
    echo "an async runtime is among the dependencies:" $found >&2
    exit 1
fi
echo "dependencies: $(printf '%s\n' "$tree" | awk '{ print $1 }' | sort -u | wc -l | tr -d ' ') packages, no async runtime"
