# In this folder, `make` builds this phase, and `make run` runs it. ../Makefile has all other targets.
.PHONY: all run
all:
	@$(MAKE) --no-print-directory -C .. phase5
	@echo 'The programs are in ../build/$(if $(filter-out release,$(MODE)),$(MODE)/)bin. To start them: make run'
run:
	@echo 'Paths and commands below are for the folder above this one.'
	@$(MAKE) --no-print-directory -C .. run PHASE=5
