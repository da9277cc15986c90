# A program X_fuzz for each tests/fuzz/X_fuzz.cc. `make fuzz` builds them into build/fuzz/bin/ with clang, which
# instruments the tested code. Other builds put them into replay/, where they only replay the files that you name.
if(mode STREQUAL fuzz)
  # Of the larger libraries only these files: an instrumented build is slow.
  set(decoders phase1_sockets/line_conversation.cc phase1_sockets/dialects/open_batch.cc phase1_sockets/dialects/line_auth.cc
    phase2_rpc/rpc_frame.cc phase2_rpc/client/client_core.cc phase2_rpc/server/server_core.cc
    tools/copy/resp_client_codec.cc common/checker/edn.cc common/checker/jepsen_history.cc
    common/checker/register_values.cc common/storage/journal_format.cc common/storage/backup_format.cc)
  list(TRANSFORM decoders PREPEND ${PROJECT_SOURCE_DIR}/)
  add_library(fuzzed STATIC EXCLUDE_FROM_ALL ${decoders})
  target_link_libraries(fuzzed PUBLIC quintet_lib_dialects -fsanitize=fuzzer)
else()
  add_library(fuzzed STATIC EXCLUDE_FROM_ALL replay_main.cc)
  target_link_libraries(fuzzed PUBLIC test_settings)
endif()
set_target_properties(fuzzed PROPERTIES UNITY_BUILD OFF)  # files of different folders may share private names

add_custom_target(fuzzers)
find_files(mains GLOB *_fuzz.cc)
foreach(main ${mains})
  cmake_path(GET main STEM program)
  add_executable(${program} ${main})
  target_link_libraries(${program} PRIVATE fuzzed)
  set_target_properties(${program} PROPERTIES UNITY_BUILD OFF)
  if(NOT mode STREQUAL fuzz)
    target_precompile_headers(${program} REUSE_FROM tests_precompiled)
    set_target_properties(${program} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/replay)
  endif()
  add_dependencies(fuzzers ${program})
  string(REPLACE _fuzz "" name ${program})
  check(corpus.${name} corpus ${program} tests/fuzz/corpus/${name})
  check(fuzz.${name} "fuzz;deep" tests/needs clang tests/fuzz/run short build/fuzz/bin/${program})
endforeach()
set_tests_properties(fuzz.commands PROPERTIES COST ${before_suites})
