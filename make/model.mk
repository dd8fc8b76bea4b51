# The model of the chat, and its random histories.

.PHONY: model model-operator model-moves model-test model-torture-test sites-sim

# What plays the histories. `torture` needs SeaweedFS.
ON = raft,sequencer,sites,stranger,clocks,unread,unread-sites,retention
# SEEDS is a number or a range such as 7..8. Without it, there are as many as the argument says.
seed_range = $(subst .., ,$(if $(filter file,$(origin SEEDS)),$1,$(SEEDS)))
seed_flags = $(if $(word 2,$1),--seeds-only --seed $(word 1,$1) --seeds $$(($(word 2,$1) - $(word 1,$1))),--seeds $1)

##@ Simulations and faults

model: ## hold the servers to the model, with SEEDS=200 random histories ON=raft,sites or other stages; ON=torture needs weed
	$(LABORATORY) -- model --on '$(ON)' $(call seed_flags,$(call seed_range,200)) $(OPTIONS)

model-operator: build ## let a random operator run SEEDS=100 sequences of real commands, with ordinary slips
	python3 -B -m tests.operation.random_operator $(call seed_range,100)

model-moves: ## export and import SEEDS=50 random chats, and judge each person's rights and content (weed)
	$(LABORATORY) -- model --on torture --moves --seeds-only $(filter-out --seeds-only,$(call seed_flags,$(call seed_range,50)))

model-test: ## simulate fixed seeds of the model, its expected failures, and the planted faults that it must find
	$(TEST) --test model -- --ignored simulated:: --test-threads 1

model-torture-test: ## the same with real processes and a bucket (weed, of conda-forge's seaweedfs)
	$(TEST) --test model -- --ignored real:: --test-threads 1

sites-sim: ## simulate three sites of three servers with every fault, for 1,000 seeds, and plant faults; SEEDS=7..8 repeats one
	$(LABORATORY) -- model --on sites $(call seed_flags,$(call seed_range,1000))
	$(RELEASE_TEST) --test model -- --ignored faults_of_sites
