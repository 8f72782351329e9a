find_package(absl REQUIRED)

if(ETALON_ROCKSDB)
  set(rocksdb_tests node/snapshots/damaged_table_test.cc)
  set(rocksdb_test_deps store_rocksdb_testing)
endif()

etalon_library(
  NAME storage_node
  SOURCES node/admin.cc node/alerts.cc node/applier.cc node/backup_requests.cc node/restore_steps.cc node/bucket_requests.cc
          node/base/checkpointer.cc node/disk_policy.cc node/expiry_sweeper.cc node/feed_driver.cc node/feed_publisher.cc
          node/node.cc node/raft_proposer.cc node/replica_health.cc node/resharding.cc node/shard.cc node/shard_clock.cc
          node/set_time_back.cc node/journal/journal_reads.cc node/journal/journal_trimmer.cc node/journal/journal_wait.cc
          node/base/call_timer.cc node/base/downloader.cc node/base/replica_files.cc node/base/request_budget.cc
          node/base/background_budget.cc node/pace/budget_controller.cc node/pace/budget_driver.cc
          node/scrubber.cc node/base/scrub_record.cc
          node/membership/bootstrap.cc node/membership/forced_recovery.cc node/membership/history_fence.cc node/base/identity.cc
          node/membership/member_link.cc node/membership/peer_liveness.cc node/membership/peers.cc node/membership/replica_state.cc
          node/membership/stateless_start.cc
          node/membership/raft_gate.cc
          node/reads/bucket_reads.cc node/reads/checksums.cc node/reads/cold_reads.cc node/reads/prefetcher.cc
          node/reads/read_check.cc
          node/reads/expiry_search.cc node/reads/expiry_waits.cc node/reads/page_read.cc node/reads/page_token.cc
          node/reads/reads.cc node/reads/scan_pages.cc node/reads/scans.cc
          node/functions/function_checks.cc node/functions/function_code.cc node/functions/function_job.cc
          node/functions/function_log.cc node/functions/function_reader.cc
          node/functions/function_refs.cc node/functions/function_txn.cc node/functions/functions.cc node/functions/overlay.cc
          node/calls/change_expiries.cc node/log_trimmer.cc node/purges.cc
          node/calls/calls.cc node/calls/map_runs.cc node/calls/mutate_results.cc node/calls/replies.cc
          node/salvage/gap_search.cc node/salvage/joint_read.cc node/salvage/rebuild.cc node/salvage/salvage_client.cc
          node/salvage/peer_results.cc
          node/salvage/replay.cc node/salvage/replay_store.cc node/salvage/salvage_source.cc node/salvage/shard_salvage.cc
          node/snapshots/file_download.cc node/snapshots/saved_export.cc node/snapshots/shard_snapshots.cc
          node/snapshots/snapshot_exporter.cc node/snapshots/snapshot_importer.cc node/snapshots/snapshot_io.cc
          node/tables/copy_times.cc node/tables/ingest_order.cc node/tables/shard_tables.cc node/tables/table_download.cc
          node/tables/table_fetcher.cc node/tables/table_files.cc node/tables/table_intake.cc
          node/isolation.cc node/offline/offline_replica.cc node/offline/stored_log.cc
  HEADERS node/isolation.h node/offline/offline_replica.h node/offline/stored_log.h
          node/admin.h node/alerts.h node/applier.h node/backup_requests.h node/restore_steps.h node/bucket_requests.h
          node/base/checkpointer.h node/disk_policy.h node/expiry_sweeper.h node/feed_driver.h node/feed_publisher.h
          node/node.h node/raft_proposer.h node/replica_health.h node/resharding.h node/shard.h node/shard_clock.h
          node/set_time_back.h node/journal/journal_reads.h node/journal/journal_trimmer.h node/journal/journal_wait.h
          node/base/call_host.h node/base/diverged_marker.h node/base/options.h node/base/proposals.h node/base/replica_files.h
          node/base/replica_context.h node/base/replica_parts.h node/base/node_resources.h
          node/base/call_timer.h node/base/downloader.h node/base/request_budget.h node/base/stats.h
          node/base/background_budget.h node/pace/budget_controller.h node/pace/budget_driver.h
          node/scrubber.h node/base/scrub_record.h
          node/membership/bootstrap.h node/membership/forced_recovery.h node/membership/freshness.h node/base/identity.h
          node/membership/member_link.h node/membership/member_names.h node/membership/peer_liveness.h node/membership/peers.h
          node/membership/history_fence.h node/membership/term_watch.h node/membership/replica_state.h node/membership/raft_gate.h
          node/membership/stateless_start.h
          node/reads/bucket_reads.h node/reads/checksums.h node/reads/cold_reads.h node/reads/miss_predictor.h
          node/reads/expiry_search.h node/reads/expiry_waits.h node/reads/page_budget.h node/reads/page_read.h node/reads/page_token.h
          node/reads/prefetcher.h node/reads/read_check.h node/reads/reads.h node/reads/scan_pages.h node/reads/scans.h
          node/functions/function_checks.h node/functions/function_code.h node/functions/function_job.h
          node/functions/function_log.h node/functions/function_reader.h node/functions/function_scope.h
          node/functions/function_refs.h node/functions/function_txn.h node/functions/functions.h node/functions/overlay.h
          node/calls/change_expiries.h node/log_trimmer.h node/purges.h
          node/calls/calls.h node/calls/map_runs.h node/calls/mutate_results.h node/calls/replies.h node/calls/stale_topology.h node/calls/write_pacer.h
          node/snapshots/file_download.h node/snapshots/saved_export.h node/snapshots/shard_snapshots.h
          node/snapshots/snapshot_exporter.h node/snapshots/snapshot_context.h node/snapshots/snapshot_importer.h
          node/snapshots/snapshot_io.h
          node/tables/copy_times.h node/tables/ingest_order.h node/tables/shard_tables.h node/tables/table_download.h
          node/tables/table_fetcher.h node/tables/table_files.h node/tables/table_intake.h
          node/tables/table_context.h node/config_conflicts.h
          node/salvage/gap_search.h node/salvage/joint_read.h node/salvage/rebuild.h node/salvage/salvage_client.h
          node/salvage/peer_results.h
          node/salvage/replay.h node/salvage/replay_store.h node/salvage/salvage_source.h node/salvage/shard_salvage.h
  DEPS common env wire placement log consensus replica store bucket transfer balance function text
  LIBS absl::strings
  TESTS node/isolation_test.cc node/offline/stored_log_test.cc
        node/alerts_test.cc node/base/checkpointer_test.cc node/disk_policy_test.cc node/feed_publisher_test.cc
        node/expiry_sweeper_test.cc node/dropped_spaces_test.cc node/resharding_test.cc node/shard_clock_test.cc node/base/replica_files_test.cc
        node/membership/bootstrap_test.cc node/membership/forced_recovery_test.cc node/membership/freshness_test.cc
        node/base/identity_test.cc node/membership/peer_liveness_test.cc node/membership/peers_test.cc
        node/journal/journal_trimmer_test.cc
        node/scrubber_test.cc node/base/background_budget_test.cc node/pace/budget_controller_test.cc
        node/reads/checksums_test.cc node/reads/cold_reads_test.cc node/reads/prefetcher_test.cc node/reads/scan_pages_test.cc
        node/reads/scans_test.cc node/reads/expiry_waits_test.cc node/reads/page_read_test.cc node/reads/scan_expiry_test.cc
        node/functions/function_operations_test.cc
        node/functions/function_txn_test.cc node/functions/functions_test.cc node/functions/overlay_test.cc
        node/calls/calls_test.cc node/calls/map_runs_test.cc node/calls/replies_test.cc node/calls/request_bound_test.cc
        node/calls/change_expiries_test.cc node/calls/mutate_results_test.cc node/calls/write_pacer_test.cc
        node/salvage/gap_search_test.cc node/salvage/salvage_source_test.cc
        node/snapshots/snapshot_io_test.cc node/tables/ingest_order_test.cc
        node/tables/copy_times_test.cc node/tables/table_fetcher_test.cc node/tables/table_intake_test.cc
        node/base/downloader_test.cc ${rocksdb_tests}
  TEST_DEPS sim_world ${rocksdb_test_deps})
target_compile_definitions(etalon_storage_node PRIVATE ETALON_VERSION="${PROJECT_VERSION}")

etalon_library(
  NAME storage_budget
  SOURCES budget.cc
  HEADERS budget.h
  DEPS common
  TESTS budget_test.cc)

if(ETALON_GRPC)
  set(ETALON_WITH_GRPC ON)
  add_subdirectory(service)
  etalon_program(
    NAME etalon-storage
    SOURCES main.cc shadow_stores.cc
    DEPS env_posix rpc storage_budget storage_node storage_service store store_rocksdb)
endif()
