# Sources whose speed hardly matters: flags, the clients' prompt, and tools that mostly wait. A release build compiles
# them with little optimization, so that a newcomer's first command ends sooner. (-O0 compiles more slowly than -Og.)
# At -Og, GCC takes the move of an empty std::optional for a read of its value, and can't inline what xxHash demands.
set(cold_options -Og -g0 -DXXH_NO_INLINE_HINTS=1 $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
# Only this compiler is known to take the precompiled header of -O2. Others get a second one.
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 13
    AND CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  set(cold_precompiled quintet_precompiled)
else()
  set(cold_precompiled quintet_precompiled_cold)
endif()

# Beginnings of paths.
set(cold_paths common/client/ phase1_sockets/client/ phase2_rpc/console/rpc_client_main
  common/os/flags common/os/process/help_page common/os/process/reload_requests common/os/process/server_flags
  common/os/process/start_failure common/os/sockets/certificate_ common/os/disk/directory_owner
  tools/cluster/ tools/remote/ tools/lessons/ tools/playground/ tools/logs/steps/ tools/logs/trace/
  tools/logs/compare/close_up tools/logs/compare/compare_command tools/logs/compare/compare_table
  tools/logs/compare/report tools/logs/compare/run_words)
# Among those, what the load generator's requests pass through.
set(hot_paths common/client/line_codec phase1_sockets/client/client_channel phase1_sockets/client/client_driver
  tools/cluster/faults/fault_proxy)

# cold_sources(VARIABLE SOURCE...): the cold ones. A project that contains Quintet chooses its own optimization.
function(cold_sources variable)
  set(sources "")
  if(PROJECT_IS_TOP_LEVEL AND mode STREQUAL release)
    set(sources ${ARGN})
  endif()
  list(JOIN cold_paths | cold)
  list(JOIN hot_paths | hot)
  list(FILTER sources INCLUDE REGEX "^(${cold})")
  list(FILTER sources EXCLUDE REGEX "^(${hot})")
  set(${variable} ${sources} PARENT_SCOPE)
endfunction()

# compile_cold_sources_apart(LIBRARY): a unity build has one set of options a target, so they get a target of their own.
function(compile_cold_sources_apart library)
  get_target_property(sources ${library} SOURCES)
  cold_sources(cold ${sources})
  if(NOT cold)
    return()
  endif()
  add_library(${library}_cold OBJECT EXCLUDE_FROM_ALL ${cold})
  target_compile_options(${library}_cold PRIVATE ${cold_options})
  target_include_directories(${library}_cold PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(${library}_cold PRIVATE quintet_dependencies)
  target_precompile_headers(${library}_cold REUSE_FROM ${cold_precompiled})
  list(REMOVE_ITEM sources ${cold})
  set_property(TARGET ${library} PROPERTY SOURCES ${sources})
  target_link_libraries(${library} PRIVATE $<BUILD_INTERFACE:${library}_cold>)
endfunction()
