# `make` lists the main targets, and `make help-all` also those in make/. Set variables like this: make cluster PORT1=8001

PORT1 = 7001
PORT2 = 7002
PORT3 = 7003
# A data folder belongs to one design.
DATA = data/$(DESIGN)
DESIGN = ring
DISCOVERY = 5007
ROOM = lobby
# The servers that a client tries, in turn: those that `make cluster` started last, on whatever ports.
CONNECT = $(shell cat data/addresses 2>/dev/null || echo '$(ADDRESSES)')
# More options for every server, such as OPTIONS="--log debug", or for `cargo install`.
OPTIONS =
# Who chats; empty: the login name, with the terminal's number.
NAME =
# The user name of the first admin of `make chat`.
FIRST_ADMIN = admin

# One word for the shell, whatever was typed: NAME="O'Brien". Make must not expand a $ in a name either.
quote = '$(subst ','\'',$1)'
override NAME := $(value NAME)
override ROOM := $(value ROOM)

# `true` keeps the program that the tests have built.
BUILD = cargo build --locked
TEXTBOOK = cargo run --locked --package textbook --
ADDRESSES = 127.0.0.1:$(PORT1),127.0.0.1:$(PORT2),127.0.0.1:$(PORT3)
# Until somebody edits src/, the compiler's cache for later edits would only make the first build and the first test longer.
DEBUG_FOLDER = $(or $(CARGO_TARGET_DIR),target)/debug
ifeq ($(wildcard $(DEBUG_FOLDER)/incremental/roundtable-*)$(shell find src -type f -newer '$(DEBUG_FOLDER)/roundtable' 2>/dev/null),)
build test: export CARGO_INCREMENTAL ?= 0
endif
PROGRAM = $${CARGO_TARGET_DIR:-target}/debug/roundtable
# The lessons need no accounts. The design ring admits guests by itself.
GUESTS = $(if $(filter ring,$(DESIGN))$(filter --guests%,$(OPTIONS)),,--guests yes)
SERVER_OPTIONS = --design $(call quote,$(DESIGN)) $(if $(filter --no-discovery,$(OPTIONS)),,--discovery-port '$(DISCOVERY)') $(GUESTS) $(OPTIONS)
SERVER = exec $(PROGRAM) server --peers '$(ADDRESSES)' $(SERVER_OPTIONS)
LIST = echo 'make TARGET [VARIABLE=VALUE ...]' && awk -f make/help.awk

.DEFAULT_GOAL = help

.PHONY: textbook textbook1 textbook2 textbook3 textbook-client textbook-test cluster node1 node2 node3 client status explain build
.PHONY: chat install clean help help-all

##@ The textbook: the class diagram as a small program

textbook: ### run three nodes until ctrl-c, and say how to chat and which one to kill
	@cargo build --locked --package textbook
	@NODE_TARGET=textbook CLIENT_TARGET=textbook-client exec sh textbook/cluster.sh "$${CARGO_TARGET_DIR:-target}/debug/textbook" 7101 7102 7103 $(OPTIONS)

textbook1: ### run one node, for three terminals; also textbook2 and textbook3
textbook1 textbook2 textbook3:
	@exec $(TEXTBOOK) server $(@:textbook%=n%) --port $(@:textbook%=710%) $(OPTIONS)

textbook-client: ### chat through the textbook, in ROOM as NAME
	@exec $(TEXTBOOK) client $(call quote,$(or $(NAME),guest)) --room $(call quote,$(ROOM)) $(OPTIONS)

textbook-test: ### run the textbook's tests alone
	cargo test --locked --package textbook

##@ The team's chat

# A reload in the browser shows an edit in web/.
chat cluster: export ROUNDTABLE_PAGE_FOLDER ?= $(CURDIR)/web
chat: DATA = data/chat
chat: build ### run the whole chat on three servers until ctrl-c, and print the first admin's link
	@FIRST_ADMIN=$(call quote,$(FIRST_ADMIN)) exec sh scripts/chat.sh "$(PROGRAM)" $(call quote,$(DATA)) '$(PORT1)' '$(PORT2)' '$(PORT3)' $(OPTIONS)

cluster: build ### run three servers of DESIGN for guests, their logs prefixed, until ctrl-c
	@DATA=$(call quote,$(DATA)) exec sh scripts/cluster.sh "$(PROGRAM)" $(PORT1) $(PORT2) $(PORT3) -- $(SERVER_OPTIONS)

node1: ### run one server, for three terminals; also node2 and node3
node1 node2 node3: build
	@$(SERVER) --id $(@:node%=n%) --listen 127.0.0.1:$($(@:node%=PORT%)) --data $(call quote,$(DATA)/$(@:node%=n%))

client: build ### chat in ROOM as NAME
	@exec $(PROGRAM) client --connect $(call quote,$(CONNECT)) $(if $(NAME),--name $(call quote,$(NAME))) --room $(call quote,$(ROOM))

status: build ### show the status of the cluster
	@exec $(PROGRAM) status --connect $(call quote,$(CONNECT))

explain: build ## diagnose the cluster: can clients write, and if not, why
	@exec $(PROGRAM) explain --connect $(call quote,$(CONNECT))

build: ## build the program
	@$(BUILD)

install: ### build roundtable and roundtable-lab with optimisation, and put them into ~/.cargo/bin
	cargo install --locked --path . $(OPTIONS)
	cargo install --locked --path lab $(OPTIONS)

clean: ## remove what was built; the data folders stay
	cargo clean

include $(sort $(wildcard make/*.mk))

help:
	@$(LIST) marks='###' $(MAKEFILE_LIST)
	@printf '\nVariables: %s\n' $(call quote,NAME=$(NAME) ROOM=$(ROOM) DESIGN=$(DESIGN) DATA=$(DATA) PORT1=$(PORT1) OPTIONS=$(OPTIONS))
	@echo '`make help-all` lists the other targets.'

help-all:
	@$(LIST) marks='##+' $(MAKEFILE_LIST)
	@echo
	@echo 'Variables and their defaults:'
	@printf '  %s\n' $(call quote,PORT1=$(PORT1) PORT2=$(PORT2) PORT3=$(PORT3) DATA=$(DATA) DESIGN=$(DESIGN) DISCOVERY=$(DISCOVERY))
	@printf '  %s\n' $(call quote,ROOM=$(ROOM) NAME=$(NAME) OPTIONS=$(OPTIONS))
	@printf '  %s\n' $(call quote,CONNECT=$(CONNECT))
	@echo '  SEEDS=$(SEEDS) NODES=$(NODES) (of sim; classroom and compare have 3) FOR=$(FOR) SVG=$(SVG)'
