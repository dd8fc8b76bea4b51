# README.md has the same commands without make.

RUN = cargo run --quiet --package
AS_JSON = $(if $(filter-out 0,$(JSON)),--json)

.PHONY: labs grade project

labs:
	@$(RUN) course list

grade:
	@$(RUN) course grade '$(LAB)' $(AS_JSON) $(if $(REPLAY),'--replay=$(REPLAY)')

project:
	@$(RUN) project-grader '$(PROJECT)' $(STAGE) $(AS_JSON) $(if $(PROGRAM),--program $(PROGRAM))
