# build/fuzz/bin/X_fuzz for each tests/fuzz/X_fuzz.cc. `make fuzz` builds them with clang, which
# instruments the tested code.
set(tested common/kv/items/subtable.cc common/kv/items/item.cc common/kv/scan.cc common/kv/execute.cc
  common/kv/program.cc phase1_sockets/line_conversation.cc phase1_sockets/dialects/open_batch.cc
  phase2_rpc/rpc_frame.cc phase2_rpc/client/client_core.cc phase2_rpc/server/server_core.cc
  tools/copy/resp_client_codec.cc common/sim/checker/edn.cc common/sim/checker/jepsen_history.cc)
list(TRANSFORM tested PREPEND ${PROJECT_SOURCE_DIR}/)
find_files(decoders GLOB_RECURSE ../../common/wire/*.cc ../../common/commands/*.cc ../../common/kv/store*.cc
  ../../common/kv/builtin/*.cc ../../common/kv/backup/*.cc ../../common/kv/changes/*.cc)
add_library(fuzzed STATIC EXCLUDE_FROM_ALL ${tested} ${decoders})
set_target_properties(fuzzed PROPERTIES UNITY_BUILD OFF)  # files of different folders may share private names
set_target_properties(fuzzed PROPERTIES EXPORT_COMPILE_COMMANDS OFF)  # or clang-tidy reads them twice
target_include_directories(fuzzed PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(fuzzed PUBLIC quintet_dependencies)

add_custom_target(fuzzers)
find_files(mains GLOB *_fuzz.cc)
foreach(main ${mains})
  cmake_path(GET main STEM program)
  add_executable(${program} EXCLUDE_FROM_ALL ${main})
  target_link_libraries(${program} PRIVATE fuzzed -fsanitize=fuzzer)
  add_dependencies(fuzzers ${program})
  string(REPLACE _fuzz "" name ${program})
  check(fuzz.${name} fuzz tests/fuzz/run short build/fuzz/bin/${program})
endforeach()
