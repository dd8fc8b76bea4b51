#!/usr/bin/env bash
# Cargo compiles the workspace's crates through this script for the stages that simulate or run servers: see make/stages.toml.
#
#   usage: scripts/optimising-rustc.sh RUSTC ARGUMENT...
#
# It optimises the libraries of the server and the laboratory, and nothing else. A profile would also optimise their unit tests, which
# are a second copy of each library. Compiling that copy would take longer than running it without optimisation.
# This needs bash: dash drops variables such as CARGO_BIN_EXE_roundtable-lab from the environment.
case " $* " in
*' --crate-name roundtable '*' --crate-type lib '* | *' --crate-name roundtable_lab '*' --crate-type lib '*)
    # This code has few loops over numbers, so vectorising and unrolling them would cost more time than it saves.
    exec "$@" -C opt-level=2 -C lto=off -C debug-assertions=on -C overflow-checks=on \
        -C no-vectorize-loops -C no-vectorize-slp -C llvm-args=-unroll-threshold=0 -C llvm-args=-inline-threshold=75
    ;;
*) exec "$@" ;;
esac
