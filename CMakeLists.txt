# Builds everything into build/: `cmake -B build && cmake --build build`, or `make`, which asks CMake.
cmake_minimum_required(VERSION 4.4)
if("${CMAKE_CURRENT_SOURCE_DIR}${CMAKE_CURRENT_BINARY_DIR}" MATCHES "[#;\"<>|]")
  message(FATAL_ERROR "CMake can't build in a folder with '${CMAKE_MATCH_0}' in its path. Run `make`: it uses a link.")
endif()
project(Quintet VERSION 0.9.0 LANGUAGES CXX
  DESCRIPTION "One key-value store, served five ways")

include(cmake/modes.cmake)
include(cmake/dependencies.cmake)
include(cmake/cold_sources.cmake)
include(cmake/targets.cmake)
include(cmake/embed.cmake)

include(cmake/libraries.cmake)
quintet_add_libraries()
include(cmake/package_targets.cmake)

# The HTML, CSS and JavaScript of the report and of a trace.
quintet_embed(quintet_lib_logs tools/logs/pages/page_text.cc.in)
quintet_embed_lessons(quintet_lib_lessons)

# Their private names would collide in a unity build.
find_files(alone GLOB tests/claims/truth.cc tools/backup/backup_command.cc tools/watch/watch_command.cc tools/bench/*_calls.cc)
set_source_files_properties(${alone} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
# Each is one unit, so that the compiler inlines the table into the store, and the workspace into the commands.
set_target_properties(quintet_lib_store quintet_lib_key_commands PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
if(lua_libraries)
  target_compile_definitions(quintet_lib_dialects PRIVATE QUINTET_HAS_LUA_LIBRARIES)
endif()

# `--version` names the commit. After a commit only this file is compiled again. QUINTET_COMMIT=… is
# for sources without their history.
set(commit "${QUINTET_COMMIT}")
if(EXISTS ${PROJECT_SOURCE_DIR}/.git)
  execute_process(COMMAND git rev-parse --git-path logs/HEAD --short HEAD WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
    OUTPUT_VARIABLE head OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  if(head MATCHES "^(.*)\n(.*)$")
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CMAKE_MATCH_1})
    set(commit ${CMAKE_MATCH_2})
  endif()
endif()
set_source_files_properties(common/os/process/version.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON
  COMPILE_DEFINITIONS "QUINTET_VERSION=\"${PROJECT_VERSION}\";QUINTET_COMMIT=\"${commit}\"")

if(PROJECT_IS_TOP_LEVEL)
  include(cmake/allocator.cmake)
  get_property(programs GLOBAL PROPERTY quintet_programs)
  add_custom_target(programs DEPENDS ${programs})
  target_link_libraries(quintet_lib_etcd PUBLIC grpc++ grpc gpr absl_synchronization)  # `make gateway` installs them
  target_compile_options(quintet_lib_etcd PUBLIC $<$<CXX_COMPILER_ID:GNU>:-Wno-cpp>)  # Debian 12's Abseil includes <ciso646>
  enable_testing()
  add_subdirectory(tests)
  list(FILTER programs EXCLUDE REGEX ^bench_)
  add_custom_target(quick_tests)  # what `make test` runs
  add_dependencies(quick_tests ${programs} tests fuzzers)
  add_custom_target(watched_programs)  # what tests/sanitized_test.py runs
  add_dependencies(watched_programs phase1_server phase2_server phase5_server tcp_client rpc_client)
  add_custom_target(ci_tests)  # what .ci/run builds with AddressSanitizer
  add_dependencies(ci_tests watched_programs server_tests fuzzers)
  add_subdirectory(tools/bench/peers)
  add_subdirectory(cmake/packaging packaging)
endif()
