# build/bin/tests has every *_test.cc and test_*.cc under tests/. A new file or folder needs no change here.
find_files(sources GLOB_RECURSE *_test.cc test_*.cc)
if(mode STREQUAL tsan)
  # Only tests with threads. The others can't have races, and would be many times slower.
  list(FILTER sources INCLUDE REGEX "^common/(client|os|replica|storage)/|^phase[12]_|^server/|sharded_store_test|role_threads_test|\
store_view_test|bench_command_test|node_callbacks_test|fault_proxy_test|load_[a-z_]*_test|(^|/)test_")
  list(FILTER sources EXCLUDE REGEX "^(common/replica/members|phase5_raft|tools/gateway|transcripts)/|\
journal_format_test|link_monitor_test")
  library_targets(tested node service_program rpc_console cluster load sim)
else()
  library_targets(tested node rpc_console replay backup copy watch judge gateway bench playground dialects_sim cs3700 checks
    two_phase_lesson paxos_lesson raft_lesson)
endif()

# Boost.Test's macros take three times as long to compile when optimized. The tested code is in the
# libraries.
add_library(test_settings INTERFACE)
target_compile_options(test_settings INTERFACE -O0 $<$<CONFIG:release>:-g0>)
# GCC warns at each BOOST_TEST with a message. clang-tidy still reports the conversions of the tests.
target_compile_options(test_settings INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-conversion>)
target_compile_options(test_settings INTERFACE $<$<CXX_COMPILER_ID:Clang>:-Wno-c2y-extensions>)  # Boost.Test's __COUNTER__
target_compile_definitions(test_settings INTERFACE BOOST_TEST_DYN_LINK)
target_link_libraries(test_settings INTERFACE quintet_lib_core Boost::unit_test_framework)

add_library(tests_precompiled OBJECT ${PROJECT_BINARY_DIR}/precompiled.cc)
target_link_libraries(tests_precompiled PRIVATE test_settings)
target_precompile_headers(tests_precompiled PRIVATE ${standard_headers} <fmt/format.h> <boost/test/unit_test.hpp>)

add_library(tests_main OBJECT main.cc)
target_link_libraries(tests_main PUBLIC test_settings)
add_executable(tests)
target_link_libraries(tests PRIVATE tests_main ${tested})

# The part that tests servers, storage and decoders. .ci/run builds only this one with AddressSanitizer.
add_executable(server_tests EXCLUDE_FROM_ALL)
library_targets(of_servers replica_server service_program rpc_console copy links sim)
target_link_libraries(server_tests PRIVATE tests_main ${of_servers})

# test_unit(NAME PATTERN [PROGRAM]): compiles the remaining sources whose paths match as one file, for `tests` and PROGRAM.
# Each unit reads the same headers and expands the same templates again, so a few large ones take the least time.
# Their compilers must fit into the memory that cmake/jobs.sh plans.
function(test_unit name pattern)
  set(matching ${sources})
  list(FILTER matching INCLUDE REGEX ${pattern})
  if(NOT matching)
    return()
  endif()
  list(REMOVE_ITEM sources ${matching})
  set(sources ${sources} PARENT_SCOPE)
  add_library(tests_${name} OBJECT ${matching})
  set_target_properties(tests_${name} PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
  target_link_libraries(tests_${name} PRIVATE test_settings)
  use_precompiled_header(tests_${name} tests_precompiled)
  foreach(program tests ${ARGN})
    target_link_libraries(${program} PRIVATE tests_${name})
  endforeach()
endfunction()

test_unit(sim "^(common/(sim|checker)|protocols|quintet|transcripts)/|^common/replica/(traffic|replica_recording|data_audit)_test")
test_unit(store "^common/(store|dialects|wire)/|^server/store/|^tools/copy/" server_tests)
test_unit(sockets "^(common/(client|os)|phase1_sockets)/|^server/[^/]*$" server_tests)
test_unit(rpc "^(phase2_rpc|server)/" server_tests)
test_unit(replica "^common/" server_tests)
test_unit(two_phase_and_raft "^phase[35]_")
test_unit(paxos "^(phase4_paxos|docs)/")
test_unit(logs "^(tools/(logs|judge|lessons|playground)|checks)/")
test_unit(others .)
