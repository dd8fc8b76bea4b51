# `make` lists the targets. Set variables like this: make client NAME=alice

NAME = guest
ROOM = lobby
PORT1 = 7101
PORT2 = 7102
PORT3 = 7103
# More options for a node or a client. `cargo run -- --help` lists them.
OPTIONS =

# One word for the shell, whatever was typed: NAME="O'Brien". Make must not expand a $ in a name either.
quote = '$(subst ','\'',$1)'
override NAME := $(value NAME)
override ROOM := $(value ROOM)

.PHONY: help cluster node1 node2 node3 client test

help:
	@echo 'make cluster            run three nodes until ctrl-c'
	@echo 'make node1              run one node; also node2 and node3'
	@echo 'make client NAME=alice  chat, in ROOM=lobby'
	@echo 'make test               run the tests'

# Cargo builds the program, and passes its path to the runner.
cluster:
	@exec cargo run --config 'target."cfg(unix)".runner = "sh cluster.sh"' -- $(PORT1) $(PORT2) $(PORT3) $(OPTIONS)

node1 node2 node3: node%:
	@exec cargo run -- server n$* --port $(PORT$*) $(OPTIONS)

client:
	@exec cargo run -- client $(call quote,$(NAME)) --room $(call quote,$(ROOM)) $(OPTIONS)

test:
	cargo test
