# The contract tests are compiled into the tests of each kind of store, with the harness of that kind.
set(store_contract_tests store_contract_test.cc store_set_test.cc table_contract_test.cc)

etalon_library(
  NAME store
  SANITIZED
  SOURCES delta.cc keys.cc memory_checkpoint.cc memory_store.cc memory_table_format.cc pending_changes.cc pending_garbage.cc
          persistent_map.cc store_set.cc table_list.cc table_summary.cc tree_remover.cc
          delta_iterator.cc key_sampler.cc range_set.cc record_ranges.cc shortcuts.cc
  HEADERS batch.h checkpoint_queue.h data_bytes.h delta.h keys.h memory_checkpoint.h memory_store.h
          pending_changes.h pending_garbage.h persistent_map.h reclaim_delay.h store.h store_set.h table_list.h
          memory_table_format.h table_format.h table_summary.h table_waiters.h tree_remover.h write_pressure.h
          delta_iterator.h expiring_value.h key_sampler.h range_set.h record_ranges.h shortcuts.h walk.h compaction_pace.h
  DEPS common env
  TESTS delta_test.cc keys_test.cc memory_store_test.cc persistent_map_test.cc reclaim_delay_test.cc shortcuts_test.cc
        table_list_test.cc tree_remover_test.cc write_pressure_test.cc ${store_contract_tests} testing/sim_harness.cc
  TEST_DEPS sim_world)

# The only code that sees RocksDB; the memory store builds without it.
if(ETALON_ROCKSDB)
  find_package(RocksDB CONFIG REQUIRED)
  etalon_library(
    NAME store_rocksdb_testing
    SOURCES testing/faulty_fs.cc testing/layered_store.cc testing/rocksdb_harness.cc testing/tables.cc
    HEADERS testing/faulty_fs.h testing/layered_store.h testing/rocksdb_fixture.h testing/rocksdb_harness.h
            testing/tables.h
    DEPS store_rocksdb
    LIBS GTest::gtest)
  etalon_library(
    NAME store_rocksdb THREADS
    SANITIZED
    SOURCES record_cache.cc rocksdb_block_cache.cc rocksdb_catalog.cc rocksdb_database.cc rocksdb_files.cc rocksdb_frontiers.cc
            rocksdb_full_disk.cc rocksdb_manifest.cc rocksdb_options.cc rocksdb_read_guard.cc rocksdb_reclaimer.cc rocksdb_store.cc
            rocksdb_table_format.cc rocksdb_writer.cc rocksdb_compaction.cc rocksdb_idle_compactor.cc rocksdb_survey.cc rocksdb_pacer.cc
    HEADERS record_cache.h rocksdb_block_cache.h rocksdb_catalog.h rocksdb_database.h rocksdb_files.h rocksdb_frontiers.h
            rocksdb_full_disk.h rocksdb_manifest.h rocksdb_options.h rocksdb_read_guard.h rocksdb_reclaimer.h rocksdb_store.h
            rocksdb_table_format.h rocksdb_writer.h worker.h rocksdb_compaction.h rocksdb_idle_compactor.h rocksdb_survey.h
            rocksdb_pacer.h
    DEPS store
    LIBS RocksDB::rocksdb-shared
    TESTS record_cache_test.cc rocksdb_crash_test.cc rocksdb_damage_test.cc rocksdb_full_disk_test.cc rocksdb_manifest_test.cc
          rocksdb_deletion_test.cc rocksdb_pacer_test.cc
          rocksdb_read_mode_test.cc rocksdb_reclaim_test.cc rocksdb_store_test.cc rocksdb_table_test.cc ${store_contract_tests}
    TEST_DEPS store_rocksdb_testing)
  # Thousands of real syncs: seconds on a machine that is free, minutes on one that is not.
  set_tests_properties(store_rocksdb PROPERTIES TIMEOUT 1200)
  set_property(TEST store_rocksdb PROPERTY ENVIRONMENT "TSAN_OPTIONS=suppressions=${PROJECT_SOURCE_DIR}/cmake/tsan.supp")
endif()
