# The targets Quintet::NAME that other projects link, each with its libraries from libraries.cmake, and its public
# headers. tests/install/headers_test.py holds this file against docs/LIBRARY.md, and against the headers' includes.
quintet_package_target(common_kv USES store
  HEADERS common/store/store.h common/kv/command.h common/kv/replica.h common/kv/service.h common/store/state_machine.h
  common/wire/fields.h common/core/check.h)
quintet_package_target(common_host USES replica_host
  HEADERS common/replica/threads/replica_host.h common/os/flags.h common/os/clock.h)
quintet_package_target(common_sim USES sim
  HEADERS common/sim/simulator.h common/sim/scenario/scenario_text.h common/sim/swarm.h common/sim/protocol.h
  common/sim/runner.h common/sim/runner_flags.h)
quintet_package_target(phase2_rpc USES rpc_server replica_host
  HEADERS phase2_rpc/client/rpc_client.h phase2_rpc/server/rpc_server.h phase2_rpc/server/dispatcher.h
  phase2_rpc/method.h phase2_rpc/server/work_pool.h)
quintet_package_target(quintet USES node sim
  HEADERS quintet/node.h quintet/options.h quintet/transaction.h)

# The internal headers that the public ones include. An installation needs them too.
target_sources(quintet_quintet INTERFACE FILE_SET internal TYPE HEADERS FILES
  common/checker/operation.h
  common/core/bounded_time.h common/core/bytes.h common/core/disk.h common/core/ids.h common/core/lasting.h
  common/core/level.h common/core/mutex.h common/core/random.h common/core/result.h common/core/time.h
  common/core/varint.h
  common/kv/change.h common/kv/failure_reason.h common/kv/feature_level.h common/kv/items/budget.h
  common/kv/items/epoch.h common/kv/items/item.h common/kv/items/items.h common/kv/items/splice.h
  common/kv/items/store_time.h common/kv/items/stored_key.h common/kv/notice.h common/kv/scan.h common/kv/verbs.h
  common/os/counter.h common/os/disk/directory_owner.h common/os/disk/disk.h common/os/disk/sync_times.h common/os/log.h
  common/os/metric.h common/os/sockets/address.h common/os/sockets/certificate_check.h
  common/os/sockets/certificate_end.h common/os/sockets/credentials.h common/os/sockets/tls.h
  common/replica/loop/input_queue.h common/replica/loop/loop_environment.h common/replica/loop/snapshot_rule.h
  common/replica/members/announcements.h common/replica/members/disk_identity.h common/replica/members/members.h
  common/replica/members/start_history.h common/replica/threads/disk_threads.h common/replica/threads/journal.h
  common/replica/threads/peer_transport.h common/replica/threads/replica_counts.h
  common/sim/guests.h common/sim/observation.h common/sim/operator/excuse.h common/sim/scenario/duration_text.h
  common/sim/scenario/network.h common/sim/scenario/scenario.h
  common/storage/disk_driver.h common/storage/journal.h common/storage/journal_directory.h
  common/storage/journal_files.h common/storage/journal_format.h common/storage/journal_plan.h
  common/storage/segment_list.h common/storage/segment_sizes.h common/storage/segment_writer.h
  common/storage/spare_segments.h
  common/store/backup/backup_source.h common/store/backup/restored_state.h common/store/change_recorder.h
  common/store/changes/backlog.h common/store/changes/change_feed.h common/store/changes/watch.h
  common/store/commands/request_changes.h common/store/sessions.h common/store/table/entry_table.h
  common/store/table/erasures.h common/store/table/expiry_index.h common/store/table/sorted_ends.h
  common/store/table/subtable.h
  common/wire/log_events.h
  phase2_rpc/call_table.h phase2_rpc/client/client_core.h phase2_rpc/client/rpc_loop.h phase2_rpc/code.h
  phase2_rpc/retry.h phase2_rpc/rpc_frame.h phase2_rpc/server/answer_table.h phase2_rpc/server/server_core.h
  phase2_rpc/transport/keep_alive.h phase2_rpc/transport/spin.h
  quintet/watch.h)
