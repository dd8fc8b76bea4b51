# Simulations of several sites.

.PHONY: sites-sim

##@ Simulations and faults

sites-sim: ## simulate three sites of three servers with every fault, for 500 seeds, and plant faults; SEEDS=7..8 repeats one
	$(RELEASE_TEST) --lib sites::simulation -- --ignored --nocapture
