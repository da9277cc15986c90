# `make playground`: compiles the module to WebAssembly, and puts it into the page, build/playground.html.
# Run it in the root of the tree.

out := build/wasm
page := build/playground.html
headers := /usr/include

# Each folder is compiled as one source with its subfolders, without the files that need threads, processes or a disk.
folders := common/kv common/wire common/store common/storage common/replica common/checker common/sim \
  phase3_2pc phase4_paxos phase5_raft tools/playground
left_out := $(addprefix %/,sharded_store.cc change_feed.cc watch.cc resuming_watch.cc \
  runner.cc note_files.cc history.cc json_break.cc swarm.cc shrink.cc \
  search.cc server/program.cc) \
  $(addsuffix /%,common/replica/threads common/sim/dialects common/sim/draw common/sim/program \
    phase4_paxos/threads phase5_raft/cs3700)
sources_of = $(filter-out %_main.cc $(left_out),$(wildcard $1/*.cc $1/*/*.cc $1/*/*/*.cc)) $(wildcard $1/module_main.cc)
name_of = $(subst /,_,$1)
objects := $(foreach folder,$(folders),$(out)/$(call name_of,$(folder)).o)

# clang prefers the name wasm32-wasip1, but Debian 12 has its libraries under the old one.
clang := clang++-22 --target=wasm32-wasi -Wno-deprecated
compile := $(if $(shell command -v ccache),ccache) $(clang) -std=c++23 -Os -fno-exceptions -DFMT_HEADER_ONLY -DFMT_EXCEPTIONS=0 \
  -DBOOST_NO_EXCEPTIONS -Wall -Wextra -Wno-missing-field-initializers \
  -I$(out)/one_thread -I. -isystem $(out)/include

parts := $(addprefix tools/playground/page/,page.html page.css)
scripts := $(patsubst %,tools/playground/page/%.js,elements module protocols scenario recording session pace operations reasons stage details stories tale main)

$(page): $(out)/module.wasm $(parts) $(scripts) tools/playground/put_together.sh
	@tools/playground/put_together.sh $(out)/module.wasm $(parts) $(scripts) > $@.new
	@mv $@.new $@
	@echo "$@: $$(($$(wc -c < $@) / 1024)) KiB, opens in any browser"

tools/playground/page/stories.js: $(wildcard phase?_*/lessons/*.lesson) | $(out)/include
	@tools/playground/stories.sh > $(out)/stories.js
	@cmp -s $(out)/stories.js $@ || cp $(out)/stories.js $@

$(out)/module.wasm: $(objects)
	@$(clang) -mexec-model=reactor -fno-exceptions -Wl,--strip-all,--gc-sections \
	  -Wl,-z,stack-size=1048576 $^ -o $@

# Only these of the system's headers: the others are for this machine, not for WebAssembly.
$(out)/include:
	@mkdir -p $@
	@ln -s $(headers)/boost $(headers)/fmt $(headers)/xxhash.h $@

mutex := $(out)/one_thread/common/core/mutex.h
$(mutex): tools/playground/one_thread_mutex.inc
	@mkdir -p $(@D)
	@cp $< $@

define unit
$(out)/Unity/unity_$(call name_of,$1).cc: $(call sources_of,$1) tools/playground/build.mk $(mutex) | $(out)/include
	@mkdir -p $$(@D)
	@printf '#include "%s"\n' $(call sources_of,$1) > $$@
$(out)/$(call name_of,$1).o: $(out)/Unity/unity_$(call name_of,$1).cc
	@$$(compile) -MMD -MP -MT $$@ -MF $$(@:.o=.d) -o $$@ -c $$<
endef
$(foreach folder,$(folders),$(eval $(call unit,$(folder))))
-include $(objects:.o=.d)
