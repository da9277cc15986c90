# Builds everything into build/: `cmake -B build && cmake --build build`, or `make`, which asks CMake.
cmake_minimum_required(VERSION 3.25)
if("${CMAKE_CURRENT_SOURCE_DIR}${CMAKE_CURRENT_BINARY_DIR}" MATCHES "[#;\"<>|]")
  message(FATAL_ERROR "CMake can't build in a folder with '${CMAKE_MATCH_0}' in its path. Run `make`: it uses a link.")
endif()
project(Quintet VERSION 0.3.0 LANGUAGES CXX
  DESCRIPTION "One key-value store, served five ways")

include(cmake/modes.cmake)
include(cmake/dependencies.cmake)
include(cmake/folders.cmake)
include(cmake/embed.cmake)

# A folder is a library of its *.cc files, and each *_main.cc is a program. A new file needs no
# change here, a new folder needs a line. USES: the folders whose headers it includes. PROGRAMS:
# names that differ from the file's.
quintet_folder(common/core)
quintet_folder(common/kv USES common/core WITH builtin FAST)
quintet_folder(common/wire USES common/kv FAST)
quintet_folder(common/storage USES common/wire)
quintet_folder(common/host_core USES common/storage)
quintet_folder(common/host USES common/host_core)
quintet_folder(common/sim USES common/host_core)
quintet_folder(common/client USES common/wire)
quintet_folder(common/commands USES common/wire FAST)
quintet_folder(common/commands_sim USES common/sim common/commands)
quintet_folder(phase1_sockets USES common/host common/client common/commands FAST PROGRAMS server=phase1_server)
quintet_folder(phase2_rpc USES phase1_sockets PROGRAMS server=phase2_server)
quintet_folder(replica_server USES phase2_rpc)
quintet_folder(phase3_2pc USES common/commands_sim common/host PROGRAMS sim=phase3_sim)
quintet_folder(phase4_paxos USES common/commands_sim common/host
  PROGRAMS sim=phase4_sim search=phase4_search bench=bench_paxos)
quintet_folder(phase5_raft USES common/commands_sim common/host PROGRAMS sim=phase5_sim)
quintet_folder(phase5_raft/cs3700 USES phase5_raft PROGRAMS cs3700=cs3700_replica)
quintet_folder(quintet USES phase3_2pc phase4_paxos phase5_raft replica_server)
quintet_folder(tools/cluster USES common/sim replica_server)
quintet_folder(tools/load USES common/sim phase2_rpc)
quintet_folder(tools/logs USES tools/load)
quintet_folder(tools/bench USES tools/load)
quintet_folder(tools/checks USES common/sim common/host)
quintet_folder(tools USES tools/cluster tools/logs)

# The HTML, CSS and JavaScript of the report and of a trace.
quintet_embed(quintet_tools_logs tools/logs/pages/page_text.cc.in)

# Their private names would collide in a unity build.
find_files(alone GLOB tools/*/*_command.cc tools/bench/*_calls.cc)
set_source_files_properties(${alone} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
# Servers link these folders too, and must not get the simulator with them.
find_files(simulated GLOB phase*/sim_protocol.cc)
# And a program may use the replicas' connections without their server.
list(APPEND simulated replica_server/peer_transport.cc replica_server/peer_link.cc
  replica_server/peer_intake.cc replica_server/return_queues.cc)
set_source_files_properties(${simulated} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
# CLI11 takes long to compile, so this file is compiled beside the others of its folder.
set_source_files_properties(common/host/flags.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
if(lua_libraries)
  target_compile_definitions(quintet_common_commands PRIVATE QUINTET_HAS_LUA_LIBRARIES)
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
set_source_files_properties(common/host/version.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON
  COMPILE_DEFINITIONS "QUINTET_VERSION=\"${PROJECT_VERSION}\";QUINTET_COMMIT=\"${commit}\"")

if(PROJECT_IS_TOP_LEVEL)
  get_property(programs GLOBAL PROPERTY quintet_programs)
  add_custom_target(programs DEPENDS ${programs})
  add_custom_command(TARGET layout_check POST_BUILD  # its name in release 0.1
    COMMAND ${CMAKE_COMMAND} -E create_symlink layout_check $<TARGET_FILE_DIR:layout_check>/house_check)
  add_custom_target(house_check DEPENDS layout_check)
  enable_testing()
  add_subdirectory(playground)
  add_subdirectory(tests)
  add_subdirectory(tools/bench/peers)
  add_subdirectory(packaging)
endif()
