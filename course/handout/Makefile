# The handout's README.md explains these targets, and has the same commands without make. A copy from `make lab` has this file too.

# Who chats, and further options of a server or a client.
NAME = guest
ROOM = lobby
OPTIONS =
# 1 builds a small program from its source, with your solutions of the labs, although bin/ has it.
MINE =
# For `make submit`: the program of each project, as `rust` or a command, and the tasks to grade after packing.
NODE =
RAFT =
TASKS =
# The ports of your own servers.
NODE_PORTS = 7101 7102 7103
DISCOVERY = 5100
RAFT_PORTS = 7301 7302 7303

# One word for the shell, whatever was typed: NAME="O'Brien". Make must not expand a $ in a name either.
quote = '$(subst ','\'',$1)'
override NAME := $(value NAME)
override ROOM := $(value ROOM)

RUN = cargo run --quiet --package
AS_JSON = $(if $(filter-out 0,$(JSON)),--json)
# Without Rust, a pattern such as x86_64-*linux* names the system.
BIN = bin/$(shell rustc --print host-tuple 2>/dev/null || echo "$$(uname -m | sed s/arm64/aarch64/)-*$$(uname -s | tr A-Z a-z)*")
given = $(or $(if $(filter-out 0,$(MINE)),,$(wildcard $(BIN)/$1 $(BIN)/$1.exe)),$(RUN) $1 --)
member = n$1=127.0.0.1:$(word $1,$(RAFT_PORTS))
CLUSTER = $(call member,1),$(call member,2),$(call member,3)

.DEFAULT_GOAL := $(if $(shell command -v cargo 2>/dev/null),labs,help)
.PHONY: submit labs grade experiment project watch gossip help textbook

labs:
	@$(RUN) course list

help:
	@echo 'make labs                  lists the labs'
	@echo 'make grade LAB=framing     grades a lab'
	@echo 'make submit                packs your work into submission.zip'
ifneq ($(wildcard projects),)
	@echo 'make project PROJECT=node  grades a project, node or raft'
	@echo 'make watch                 plays the stories on your Raft'
	@echo 'README.md has the other commands, and those that start a chat.'
endif

grade:
	@$(RUN) course grade $(call quote,$(LAB)) $(AS_JSON) $(if $(REPLAY),$(call quote,--replay=$(REPLAY)))

submit:
	@$(call given,course) submit $(if $(NODE),$(call quote,--node=$(NODE))) $(if $(RAFT),$(call quote,--raft=$(RAFT))) \
	  $(foreach task,$(TASKS),$(call quote,$(task)))

experiment:
	@$(RUN) textbook-grader --no-default-features --example experiment -- $(call quote,$(LAB)) $(OPTIONS)

project:
	@$(call given,project-grader) $(call quote,$(PROJECT)) $(STAGE) $(AS_JSON) $(if $(SEED),--seed $(SEED)) $(if $(SEEDS),--seeds $(SEEDS)) \
	  $(if $(ONLY),--only "$$ONLY") $(if $(PROGRAM),--program $(PROGRAM))

watch:
	@$(call given,project-grader) raft watch $(if $(PROGRAM),--program $(PROGRAM))

textbook total-order textbook-raft node raft:
	@echo 'Give each of these a terminal: make $@1, make $@2, make $@3 and make $@-client NAME=alice' >&2; exit 1

# Your servers.

node1 node2 node3: node%:
	@exec $(or $(PROGRAM),$(RUN) node --) server n$* --port $(word $*,$(NODE_PORTS)) --public-port $(word $*,$(NODE_PORTS)) \
	  --discovery-port $(DISCOVERY) $(OPTIONS)

raft1 raft2 raft3: raft%:
	@mkdir -p data/raft/n$*
	@exec $(or $(PROGRAM),$(RUN) raft --) server n$* --port $(word $*,$(RAFT_PORTS)) --cluster $(CLUSTER) --data data/raft/n$* $(OPTIONS)

# The small programs. Their clients also chat through your servers.

textbook1 textbook2 textbook3: textbook%:
	@exec $(call given,textbook) server n$* --port $(word $*,$(NODE_PORTS)) --discovery-port $(DISCOVERY) $(OPTIONS)

textbook-client node-client:
	@exec $(call given,textbook) client $(call quote,$(NAME)) --room $(call quote,$(ROOM)) --discovery-port $(DISCOVERY) $(OPTIONS)

textbook-raft1 textbook-raft2 textbook-raft3: textbook-raft%:
	@exec $(call given,textbook-raft) server n$* --cluster $(CLUSTER) $(OPTIONS)

textbook-raft-client raft-client:
	@exec $(call given,textbook-raft) client $(call quote,$(NAME)) --cluster $(CLUSTER) $(OPTIONS)

total-order1 total-order2 total-order3: total-order%:
	@exec $(call given,textbook-total-order) server $* $(OPTIONS)

gossip1 gossip2 gossip3: gossip%:
	@exec $(call given,textbook-gossip) server n$* $(OPTIONS)

total-order-client gossip-client: %-client:
	@exec $(call given,textbook-$*) client $(call quote,$(NAME)) $(OPTIONS)

gossip:
	@$(call given,textbook-gossip) $(OPTIONS)
