# Sources whose speed hardly matters: flags, status pages, and tools that mostly wait. A release build
# compiles them with little optimization, so that a newcomer's first command ends sooner. (-O0 compiles more slowly than -Og.)
# At -Og, GCC takes the move of an empty std::optional for a read of its value, and can't inline what xxHash demands.
set(cold_options -Og -g0 -DXXH_NO_INLINE_HINTS=1 $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)

# Beginnings of paths.
set(cold_paths phase1_sockets/client/tcp_client_main phase1_sockets/client/udp_client_main phase2_rpc/console/rpc_client_main
  server/access/ server/http/ server/dialects/redis_info server/server server/time_watch
  common/os/flags common/os/process/ common/os/request_display
  common/os/sockets/announced_address common/os/sockets/certificate_
  common/os/sockets/credentials common/os/sockets/tls.cc
  common/os/disk/directory_owner common/os/disk/file_system_errors common/os/disk/private_file common/os/disk/secret_file
  common/dialects/client_commands common/dialects/command_docs common/dialects/config_commands
  common/dialects/info_commands common/dialects/object_commands common/dialects/sentinel_commands
  common/dialects/events/sentinels common/sim/scenario/scenario_
  tools/cluster/ tools/remote/ tools/lessons/ tools/playground/ tools/logs/model/ tools/logs/steps/ tools/logs/trace/
  tools/logs/files/log_files tools/logs/compare/close_up tools/logs/compare/compare_command tools/logs/compare/script/script_table
  tools/logs/compare/compare_table tools/logs/compare/experiment tools/logs/compare/report tools/logs/compare/run_words)
# Among those, what each request of a load or each line of a log passes through.
set(hot_paths common/os/process/descriptor common/os/process/this_thread tools/cluster/faults/fault_proxy
  tools/logs/model/step)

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
  use_precompiled_header(${library}_cold quintet_precompiled_cold)
  # Both targets read the library's headers, and larger batches make up for that.
  set_target_properties(${library} ${library}_cold PROPERTIES UNITY_BUILD_BATCH_SIZE 32)
  list(REMOVE_ITEM sources ${cold})
  set_property(TARGET ${library} PROPERTY SOURCES ${sources})
  target_link_libraries(${library} PRIVATE $<BUILD_INTERFACE:${library}_cold>)
endfunction()
