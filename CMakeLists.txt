# Builds everything into build/: `cmake -B build && cmake --build build`, or `make`, which asks CMake.
cmake_minimum_required(VERSION 3.25)
if("${CMAKE_CURRENT_SOURCE_DIR}${CMAKE_CURRENT_BINARY_DIR}" MATCHES "[#;\"<>|]")
  message(FATAL_ERROR "CMake can't build in a folder with '${CMAKE_MATCH_0}' in its path. Run `make`: it uses a link.")
endif()
project(Quintet VERSION 0.4.0 LANGUAGES CXX
  DESCRIPTION "One key-value store, served five ways")

include(cmake/modes.cmake)
include(cmake/dependencies.cmake)
include(cmake/folders.cmake)
include(cmake/embed.cmake)
include(cmake/old_headers.cmake)

# Each NAME_main.cc is the program NAME, except these: the program, its main, the folder that it links.
quintet_program(phase1_server phase1_sockets/server_main.cc phase1_sockets)
quintet_program(phase2_server phase2_rpc/server_main.cc phase2_rpc)
quintet_program(phase3_server phase3_2pc/server_main.cc phase3_2pc/server)
quintet_program(phase4_server phase4_paxos/server_main.cc phase4_paxos/server)
quintet_program(phase5_server phase5_raft/server_main.cc phase5_raft/server)
quintet_program(phase3_sim phase3_2pc/sim/sim_main.cc phase3_2pc)
quintet_program(phase4_sim phase4_paxos/sim/sim_main.cc phase4_paxos)
quintet_program(phase5_sim phase5_raft/sim/sim_main.cc phase5_raft)
quintet_program(phase4_search phase4_paxos/sim/search_main.cc phase4_paxos)
quintet_program(bench_paxos phase4_paxos/sim/bench_main.cc phase4_paxos)
quintet_program(cs3700_replica phase5_raft/cs3700/cs3700_main.cc phase5_raft/cs3700)
quintet_program(quintet quintet/quintet_main.cc tools)

# A folder is a library of its *.cc files and those of its subfolders. A new file or subfolder needs
# no change here. USES: the libraries whose headers it includes. WITHOUT: subfolders that are no part
# of the library.
quintet_folder(common/core)
quintet_folder(common/kv USES common/core FAST)
quintet_folder(common/wire USES common/kv FAST)
quintet_folder(common/storage USES common/wire)
quintet_folder(common/host_core USES common/storage)
quintet_folder(common/host USES common/host_core)
quintet_folder(common/net USES common/host FAST)
quintet_folder(common/service USES common/net FAST)
quintet_folder(common/sim USES common/host_core)
quintet_folder(common/client USES common/wire)
quintet_folder(common/commands USES common/wire FAST)
quintet_folder(common/commands_sim USES common/sim common/commands)
quintet_folder(phase1_sockets USES common/service common/client common/commands FAST)
quintet_folder(phase2_rpc USES phase1_sockets)
quintet_folder(replica_server USES phase2_rpc)
quintet_folder(phase3_2pc USES common/commands_sim common/host WITHOUT server)
quintet_folder(phase4_paxos USES common/commands_sim common/host WITHOUT server)
quintet_folder(phase5_raft USES common/commands_sim common/host WITHOUT server cs3700)
quintet_folder(phase3_2pc/server USES phase3_2pc replica_server)
quintet_folder(phase4_paxos/server USES phase4_paxos replica_server)
quintet_folder(phase5_raft/server USES phase5_raft replica_server)
quintet_folder(phase5_raft/cs3700 USES phase5_raft)
quintet_folder(quintet USES phase3_2pc/server phase4_paxos/server phase5_raft/server)
quintet_folder(gateway USES phase2_rpc WITHOUT grpc)
quintet_folder(tools/remote USES replica_server)
quintet_folder(tools/backup USES tools/remote phase3_2pc phase4_paxos phase5_raft)
quintet_folder(tools/cluster USES common/sim tools/remote)
quintet_folder(tools/copy USES common/host)
quintet_folder(tools/watch USES tools/remote)
quintet_folder(tools/load USES common/sim phase2_rpc)
quintet_folder(tools/logs USES tools/load)
quintet_folder(tools/maelstrom USES phase4_paxos/server phase5_raft/server)
quintet_folder(tools/judge USES tools/cluster tools/logs tools/maelstrom)
quintet_folder(tools/bench USES tools/load tools/watch WITHOUT peers)
quintet_folder(tools/checks USES common/sim common/host)
quintet_folder(tools USES gateway tools/backup tools/copy tools/judge tools/watch
               WITHOUT backup bench checks cluster copy judge load logs maelstrom remote watch)

# The HTML, CSS and JavaScript of the report and of a trace.
quintet_embed(quintet_tools_logs tools/logs/pages/page_text.cc.in)

# Their private names would collide in a unity build.
find_files(alone GLOB_RECURSE tools/*_command.cc tools/bench/*_calls.cc)
set_source_files_properties(${alone} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
# Servers link these folders too, and must not get the simulator with them.
find_files(simulated GLOB phase*/sim/sim_protocol.cc)
# And a program may use the replicas' connections without their server.
list(APPEND simulated replica_server/peers/peer_transport.cc replica_server/peers/peer_link.cc
  replica_server/peers/peer_intake.cc replica_server/peers/return_queues.cc
  replica_server/backup/restored_directory.cc phase2_rpc/service_program.cc)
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
set_source_files_properties(common/host/process/version.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON
  COMPILE_DEFINITIONS "QUINTET_VERSION=\"${PROJECT_VERSION}\";QUINTET_COMMIT=\"${commit}\"")

if(PROJECT_IS_TOP_LEVEL)
  get_property(programs GLOBAL PROPERTY quintet_programs)
  add_custom_target(programs DEPENDS ${programs})
  add_custom_command(TARGET layout_check POST_BUILD  # its name in release 0.1
    COMMAND ${CMAKE_COMMAND} -E create_symlink layout_check $<TARGET_FILE_DIR:layout_check>/house_check)
  add_custom_target(house_check DEPENDS layout_check)
  enable_testing()
  add_subdirectory(gateway/grpc)
  add_subdirectory(playground)
  add_subdirectory(tests)
  add_subdirectory(tools/bench/peers)
  add_subdirectory(packaging)
endif()
