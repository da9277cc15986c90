# The libraries, from the bottom up, and the programs. A program compiles only the libraries that it uses.
#
# HAS lists folders. A file belongs to the library with the innermost folder around it, so a new file or subfolder
# needs no change here. USES lists the libraries whose headers it includes, directly or through one of them.
# layout_check reads this file: it checks the includes, and that the first programs of a newcomer stay small.

# --- common --------------------------------------------------------------------------------------
quintet_library(core HAS common/core/)
quintet_library(kv HAS common/kv/ USES core FAST)
quintet_library(wire HAS common/wire/ USES kv FAST)
quintet_library(changes HAS common/store/changes/ USES kv FAST)
quintet_library(key_commands HAS common/store/commands/ USES wire FAST)
quintet_library(store HAS common/store/ USES key_commands changes FAST)
quintet_library(dialects HAS common/dialects/ USES store FAST)
quintet_library(line_dialect HAS common/dialects/line/ USES store FAST)
quintet_library(storage HAS common/storage/ USES store)
quintet_library(os HAS common/os/ USES wire)
quintet_library(net HAS common/os/net/ USES os FAST)
quintet_library(members HAS common/replica/members/ USES wire)
quintet_library(links HAS common/replica/links/ USES wire)
quintet_library(main_loop HAS common/replica/loop/ USES storage members)
quintet_library(replica_host HAS common/replica/threads/ USES main_loop os)
quintet_library(checker HAS common/checker/ USES wire)
quintet_library(scenario HAS common/sim/scenario/ USES wire)
quintet_library(sim HAS common/sim/ USES main_loop os scenario checker)

# --- phases 1 and 2 ------------------------------------------------------------------------------
quintet_library(console HAS common/client/ phase1_sockets/client/ phase1_sockets/tcp_client.cc phase1_sockets/udp_client.cc
  USES os)
quintet_library(sockets HAS phase1_sockets/ USES net line_dialect FAST)
quintet_library(front_door HAS server/ USES sockets dialects members FAST)
quintet_library(dialects_sim HAS common/sim/dialects/ common/sim/program/ USES sim dialects line_dialect)
quintet_program(tcp_client phase1_sockets/client/tcp_client_main.cc USES console)
quintet_program(udp_client phase1_sockets/client/udp_client_main.cc USES console)
quintet_program(phase1_server phase1_sockets/server_main.cc USES front_door)

quintet_library(rpc HAS phase2_rpc/ USES os changes)
quintet_library(rpc_console HAS phase2_rpc/console/ USES rpc console)
quintet_library(rpc_server HAS phase2_rpc/server/ USES rpc net)
quintet_library(service_program HAS phase2_rpc/server/program/ USES rpc_server front_door)
quintet_program(rpc_client phase2_rpc/console/rpc_client_main.cc USES rpc_console)
quintet_program(phase2_server phase2_rpc/server_main.cc USES service_program)

# --- phases 3 to 5 -------------------------------------------------------------------------------
quintet_library(operator HAS server/replica/operator/ USES rpc members)
quintet_library(replica_server HAS server/replica/ USES replica_host front_door rpc_server operator)

quintet_library(catalogues HAS phase3_2pc/catalogue/ phase4_paxos/catalogue/ phase5_raft/catalogue/ USES kv)

quintet_library(two_phase HAS phase3_2pc/ USES catalogues links members store)
quintet_library(two_phase_server HAS phase3_2pc/server/ USES two_phase replica_server)
quintet_library(two_phase_sim HAS phase3_2pc/sim/ USES two_phase sim)
quintet_program(phase3_server phase3_2pc/server_main.cc USES two_phase_server)
quintet_program(phase3_sim phase3_2pc/sim/sim_main.cc USES two_phase_sim dialects_sim os)

quintet_library(paxos HAS phase4_paxos/ USES catalogues links members store)
quintet_library(role_threads HAS phase4_paxos/threads/ USES paxos replica_host)
quintet_library(paxos_server HAS phase4_paxos/server/ USES role_threads replica_server)
quintet_library(paxos_sim HAS phase4_paxos/sim/ USES paxos sim)
quintet_program(phase4_server phase4_paxos/server_main.cc USES paxos_server)
quintet_program(phase4_sim phase4_paxos/sim/sim_main.cc USES paxos_sim dialects_sim os)
quintet_program(phase4_search phase4_paxos/sim/search_main.cc USES paxos_sim os)

quintet_library(raft HAS phase5_raft/ USES catalogues links members store)
quintet_library(raft_server HAS phase5_raft/server/ USES raft replica_server)
quintet_library(raft_sim HAS phase5_raft/sim/ USES raft sim)
quintet_library(cs3700 HAS phase5_raft/cs3700/ USES raft)
quintet_program(phase5_server phase5_raft/server_main.cc USES raft_server)
quintet_program(phase5_sim phase5_raft/sim/sim_main.cc USES raft_sim dialects_sim os)
quintet_program(cs3700_replica phase5_raft/cs3700/cs3700_main.cc USES cs3700 os)

quintet_library(node HAS quintet/ USES two_phase_server paxos_server raft_server)

# --- tools ---------------------------------------------------------------------------------------
quintet_library(subcommands HAS tools/ USES os)
quintet_library(remote HAS tools/remote/ USES operator)
quintet_library(steps HAS tools/logs/steps/ tools/logs/model/ tools/logs/files/ USES os catalogues)
quintet_library(cluster HAS tools/cluster/ USES remote net scenario steps console)
quintet_library(replay HAS tools/cluster/replay/ USES cluster replica_host)
quintet_library(backup HAS tools/backup/ USES remote replica_server two_phase paxos raft)
quintet_library(copy HAS tools/copy/ USES os key_commands)
quintet_library(watch HAS tools/watch/ USES remote)
quintet_library(histogram HAS tools/load/histogram/ USES core)
quintet_library(load HAS tools/load/ USES histogram rpc_console checker)
quintet_library(logs HAS tools/logs/ USES steps histogram checker)
quintet_library(maelstrom HAS tools/maelstrom/ USES kv)
quintet_library(judge HAS tools/judge/ USES cluster logs maelstrom)
quintet_library(gateway_flags HAS tools/gateway/flags/ USES service_program)
quintet_library(gateway HAS tools/gateway/ USES gateway_flags)
quintet_library(view HAS tools/playground/views/ USES sim)
quintet_library(two_phase_view HAS tools/playground/views/phase3/ USES view two_phase_sim)
quintet_library(paxos_view HAS tools/playground/views/phase4/ USES view paxos_sim)
quintet_library(raft_view HAS tools/playground/views/phase5/ USES view raft_sim)
quintet_library(lessons HAS tools/lessons/ USES steps checker)
quintet_library(socket_stage HAS tools/lessons/sockets/ USES lessons console)
quintet_library(simulated_lesson HAS tools/lessons/simulated/ USES lessons view)
quintet_library(udp_lesson HAS tools/lessons/phase1/ USES socket_stage front_door)
quintet_library(rpc_lesson HAS tools/lessons/phase2/ USES socket_stage service_program rpc_console)
quintet_library(two_phase_lesson HAS tools/lessons/phase3/ USES simulated_lesson two_phase_view)
quintet_library(paxos_lesson HAS tools/lessons/phase4/ USES simulated_lesson paxos_view)
quintet_library(raft_lesson HAS tools/lessons/phase5/ USES simulated_lesson raft_view)
quintet_program(quintet tools/quintet_main.cc USES subcommands load replay backup copy watch judge gateway_flags
  udp_lesson rpc_lesson two_phase_lesson paxos_lesson raft_lesson)
quintet_program(quintet_lesson1 tools/lessons/phase1/phase1_lesson_main.cc USES subcommands udp_lesson)
quintet_program(quintet_lesson2 tools/lessons/phase2/phase2_lesson_main.cc USES subcommands rpc_lesson)
quintet_program(quintet_lesson3 tools/lessons/phase3/phase3_lesson_main.cc USES subcommands two_phase_lesson)
quintet_program(quintet_lesson4 tools/lessons/phase4/phase4_lesson_main.cc USES subcommands paxos_lesson)
quintet_program(quintet_lesson5 tools/lessons/phase5/phase5_lesson_main.cc USES subcommands raft_lesson)
quintet_program(quintet_run tools/quintet_run_main.cc USES subcommands cluster)
quintet_program(quintet_load tools/quintet_load_main.cc USES subcommands load)
quintet_program(quintet_logs tools/quintet_logs_main.cc USES subcommands logs)
quintet_program(maelstrom_replica tools/maelstrom/maelstrom_replica_main.cc USES maelstrom paxos_server raft_server)

quintet_library(etcd HAS tools/gateway/grpc/ USES gateway OPTIONAL)
quintet_program(etcd_gateway tools/gateway/grpc/etcd_gateway_main.cc USES etcd OPTIONAL)

# For the tests. tools/playground/build.mk builds the page.
quintet_library(playground HAS tools/playground/ USES two_phase_view paxos_view raft_view OPTIONAL)

# --- checks and benchmarks -----------------------------------------------------------------------
quintet_library(checks HAS tests/checks/ USES core)
quintet_program(layout_check tests/checks/layout_check_main.cc USES checks os)
quintet_program(trivial_sim tests/checks/trivial_sim_main.cc USES sim os)
quintet_program(node_user tests/quintet/node_user_main.cc USES node)
quintet_program(library_user tests/quintet/library_user_main.cc USES node)
quintet_library(claims HAS tests/claims/ USES two_phase_sim paxos_sim raft_sim steps OPTIONAL)
quintet_program(claims_sim tests/claims/claims_main.cc USES claims)

quintet_library(bench HAS tools/bench/ USES load)
quintet_program(bench_first_write tools/bench/bench_first_write_main.cc USES bench)
quintet_program(bench_journal tools/bench/bench_journal_main.cc USES bench replica_host)
quintet_program(bench_peer tools/bench/bench_peer_main.cc USES bench)
quintet_program(bench_replica_host tools/bench/bench_replica_host_main.cc USES bench replica_host)
quintet_program(bench_sim tools/bench/bench_sim_main.cc USES sim load)
quintet_program(bench_store tools/bench/bench_store_main.cc USES store)
quintet_program(bench_watch tools/bench/bench_watch_main.cc USES bench watch)
