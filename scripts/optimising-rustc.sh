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
    exec "$@" -C opt-level=2 -C lto=off -C debug-assertions=on -C overflow-checks=on
    ;;
*) exec "$@" ;;
esac
