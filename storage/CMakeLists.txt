if(ETALON_ROCKSDB)
  set(rocksdb_tests node/damaged_table_test.cc)
  set(rocksdb_test_deps store_rocksdb_testing)
endif()

etalon_library(
  NAME storage_node
  SOURCES node/admin.cc node/alerts.cc node/calls.cc node/feed_publisher.cc node/identity.cc node/map_runs.cc
          node/node.cc node/peers.cc node/replies.cc node/scan_pages.cc node/scans.cc node/shard.cc node/snapshot_io.cc
          node/bootstrap.cc node/checkpointer.cc node/disk_policy.cc node/forced_recovery.cc node/peer_liveness.cc
          node/replica_files.cc node/resharding.cc
          node/member_link.cc node/request_budget.cc node/shard_clock.cc
          node/checksums.cc node/cold_reads.cc node/prefetcher.cc node/reads.cc
          node/file_download.cc node/saved_export.cc node/shard_snapshots.cc node/snapshot_exporter.cc node/snapshot_importer.cc
          node/function_checks.cc node/function_code.cc node/function_job.cc node/function_refs.cc node/function_txn.cc
          node/functions.cc node/overlay.cc node/backup_requests.cc node/bucket_reads.cc
  HEADERS node/admin.h node/alerts.h node/calls.h node/feed_publisher.h node/freshness.h node/identity.h node/map_runs.h node/node.h
          node/options.h node/peers.h node/proposals.h node/replies.h node/scan_pages.h node/scans.h node/shard.h node/snapshot_io.h
          node/stats.h
          node/bootstrap.h node/checkpointer.h node/disk_policy.h node/forced_recovery.h node/peer_liveness.h
          node/replica_files.h node/resharding.h
          node/member_link.h node/member_names.h node/recent_texts.h node/request_budget.h node/shard_clock.h
          node/call_host.h node/checksums.h node/cold_reads.h node/miss_predictor.h node/prefetcher.h node/reads.h node/write_pacer.h
          node/file_download.h node/saved_export.h node/shard_snapshots.h node/snapshot_exporter.h
          node/snapshot_host.h node/snapshot_importer.h
          node/function_checks.h node/function_code.h node/function_job.h node/function_refs.h node/function_txn.h
          node/functions.h node/overlay.h node/backup_requests.h node/bucket_reads.h
  DEPS common env wire placement log consensus replica store bucket transfer balance function text
  TESTS node/alerts_test.cc node/calls_test.cc node/feed_publisher_test.cc node/freshness_test.cc node/identity_test.cc
        node/map_runs_test.cc node/peers_test.cc node/replies_test.cc node/request_bound_test.cc node/scan_pages_test.cc
        node/scans_test.cc node/snapshot_io_test.cc node/testing/call_world.h
        node/bootstrap_test.cc node/checkpointer_test.cc node/disk_policy_test.cc node/forced_recovery_test.cc
        node/peer_liveness_test.cc node/resharding_test.cc node/testing/files_world.h node/testing/log_events.h
        node/checksums_test.cc node/cold_reads_test.cc node/prefetcher_test.cc node/write_pacer_test.cc
        node/function_txn_test.cc node/functions_test.cc node/overlay_test.cc node/shard_clock_test.cc
        ${rocksdb_tests}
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
    SOURCES main.cc
    DEPS env_posix rpc storage_budget storage_node storage_service store store_rocksdb)
endif()
