# `make` in this folder builds this phase. ../Makefile has all other targets.
.PHONY: all
all:
	@$(MAKE) --no-print-directory -C .. phase3
	@echo 'The programs are in ../build/$(if $(filter-out release,$(MODE)),$(MODE)/)bin. To start them: make -C .. run PHASE=3'
