# The contract tests are compiled into the tests of each kind of store, with the harness of that kind.
set(store_contract_tests store_contract_test.cc store_set_test.cc table_contract_test.cc)

etalon_library(
  NAME store
  SOURCES delta/delta.cc keys.cc memory/memory_checkpoint.cc memory/memory_store.cc memory/memory_table_format.cc
          delta/pending_changes.cc compaction/pending_garbage.cc persistent_map.cc store_set.cc compaction/table_list.cc
          compaction/table_summary.cc tree_remover.cc delta/delta_iterator.cc compaction/key_sampler.cc delta/range_set.cc
          delta/record_ranges.cc delta/shortcuts.cc compaction/small_compactions.cc
  HEADERS batch.h checkpoint_queue.h data_bytes.h delta/delta.h keys.h memory/memory_checkpoint.h memory/memory_store.h
          delta/pending_changes.h compaction/pending_garbage.h persistent_map.h compaction/reclaim_delay.h store.h store_set.h
          compaction/table_list.h memory/memory_table_format.h table_format.h compaction/table_summary.h table_waiters.h
          tree_remover.h write_pressure.h delta/delta_iterator.h expiring_value.h compaction/key_sampler.h delta/range_set.h
          delta/record_ranges.h delta/shortcuts.h walk.h compaction/small_compactions.h
  DEPS common env
  TESTS delta/delta_test.cc keys_test.cc memory/memory_store_test.cc persistent_map_test.cc compaction/reclaim_delay_test.cc
        delta/shortcuts_test.cc compaction/table_list_test.cc compaction/small_compactions_test.cc tree_remover_test.cc write_pressure_test.cc ${store_contract_tests}
        testing/sim_harness.cc
  TEST_DEPS sim_world)

# The only code that sees RocksDB; the memory store builds without it.
if(ETALON_ROCKSDB)
  find_package(RocksDB CONFIG REQUIRED)
  etalon_library(
    NAME store_rocksdb_testing
    SOURCES testing/faulty_fs.cc testing/layered_store.cc testing/rocksdb_harness.cc testing/tables.cc
    HEADERS testing/faulty_fs.h testing/layered_store.h testing/rocksdb_fixture.h testing/rocksdb_harness.h testing/tables.h
    DEPS store_rocksdb
    LIBS GTest::gtest)
  etalon_library(
    NAME store_rocksdb THREADS
    SOURCES rocksdb/record_cache.cc rocksdb/rocksdb_block_cache.cc rocksdb/rocksdb_catalog.cc rocksdb/rocksdb_database.cc
            rocksdb/rocksdb_files.cc rocksdb/rocksdb_frontiers.cc rocksdb/rocksdb_full_disk.cc rocksdb/rocksdb_manifest.cc
            rocksdb/rocksdb_options.cc rocksdb/rocksdb_read_guard.cc rocksdb/rocksdb_reclaimer.cc rocksdb/rocksdb_store.cc
            rocksdb/rocksdb_purger.cc
            rocksdb/rocksdb_table_format.cc rocksdb/rocksdb_writer.cc rocksdb/rocksdb_compaction.cc
            rocksdb/rocksdb_idle_compactor.cc rocksdb/rocksdb_survey.cc rocksdb/rocksdb_pacer.cc rocksdb/rocksdb_low_space.cc
            rocksdb/rocksdb_copy_backfill.cc
            rocksdb/rocksdb_verifier.cc rocksdb/rocksdb_metadata_copy.cc rocksdb/rocksdb_metadata_env.cc
    HEADERS rocksdb/record_cache.h rocksdb/rocksdb_block_cache.h rocksdb/rocksdb_catalog.h rocksdb/rocksdb_database.h
            rocksdb/rocksdb_files.h rocksdb/rocksdb_frontiers.h rocksdb/rocksdb_full_disk.h rocksdb/rocksdb_manifest.h
            rocksdb/rocksdb_options.h rocksdb/rocksdb_read_guard.h rocksdb/rocksdb_reclaimer.h rocksdb/rocksdb_store.h
            rocksdb/rocksdb_purger.h rocksdb/rocksdb_metadata_copy.h rocksdb/rocksdb_metadata_env.h
            rocksdb/rocksdb_table_format.h rocksdb/rocksdb_writer.h rocksdb/worker.h rocksdb/rocksdb_compaction.h
            rocksdb/rocksdb_idle_compactor.h rocksdb/rocksdb_survey.h rocksdb/rocksdb_pacer.h rocksdb/rocksdb_low_space.h
            rocksdb/rocksdb_verifier.h rocksdb/rocksdb_copy_backfill.h
    DEPS env_posix store
    LIBS RocksDB::rocksdb-shared
    TESTS rocksdb/record_cache_test.cc rocksdb/rocksdb_crash_test.cc rocksdb/rocksdb_damage_test.cc
          rocksdb/rocksdb_full_disk_test.cc rocksdb/rocksdb_manifest_test.cc rocksdb/rocksdb_deletion_test.cc
          rocksdb/rocksdb_purger_test.cc rocksdb/rocksdb_metadata_test.cc
          rocksdb/rocksdb_pacer_test.cc rocksdb/rocksdb_read_mode_test.cc rocksdb/rocksdb_reclaim_test.cc
          rocksdb/rocksdb_store_test.cc rocksdb/rocksdb_table_test.cc rocksdb/rocksdb_low_space_test.cc
          rocksdb/rocksdb_verifier_test.cc ${store_contract_tests}
    TEST_DEPS store_rocksdb_testing)
  # Thousands of real syncs: seconds on a machine that is free, minutes on one that is not.
  set_tests_properties(store_rocksdb PROPERTIES TIMEOUT 1200)
  set_property(TEST store_rocksdb PROPERTY ENVIRONMENT "TSAN_OPTIONS=suppressions=${PROJECT_SOURCE_DIR}/cmake/tsan.supp")
endif()
