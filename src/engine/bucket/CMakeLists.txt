if(ETALON_ROCKSDB)
  set(bucket_test_stores store_rocksdb)
endif()

find_package(absl REQUIRED)

etalon_library(
  NAME bucket
  SOURCES bucket_table.cc call_reads.cc calls.cc changes.cc checksum.cc chunk_records.cc collection_time.cc commands.cc form.cc entry_format.cc forward_journal.cc meta_codec.cc record_kinds.cc records.cc refill.cc release.cc request_ids.cc restore.cc rows.cc
          shard_state.cc shard_state_load.cc sharding_keys.cc space_rules.cc splits.cc state_machine.cc table_chunks.cc topology.cc transfers.cc transitions.cc key_ranges.cc record_expiry.cc put_view.cc txn.cc
          shard_time.cc time_ranges.cc ttl_periods.cc change_journal.cc journal_events.cc journal_page.cc new_values.cc
  HEADERS bucket_table.h call_reads.h calls.h changes.h checksum.h chunk_records.h collection_time.h commands.h entry_format.h forward_journal.h meta_codec.h record_kinds.h records.h replay_hooks.h request_ids.h restore.h rows.h
          shard_state.h sharding_keys.h space_rules.h state_machine.h store_view.h table_chunks.h topology_rules.h transitions.h key_ranges.h record_expiry.h put_view.h txn.h unknown_fields.h
          shard_time.h time_ranges.h ttl_periods.h change_journal.h journal_events.h journal_page.h new_values.h observer.h
  DEPS common env placement store proto wire
  LIBS absl::flat_hash_map
  TESTS put_view_test.cc bucket_table_test.cc calls_test.cc changes_test.cc chunk_records_test.cc formats_test.cc history_test.cc records_test.cc
        collection_time_test.cc refill_test.cc release_test.cc request_ids_test.cc restore_test.cc routing_contract_test.cc splits_test.cc state_machine_test.cc
        table_chunks_test.cc topology_test.cc transfers_test.cc transitions_test.cc mutate_test.cc shard_time_test.cc
        change_journal_test.cc
  TEST_DEPS ${bucket_test_stores})

if(ETALON_ROCKSDB)
  target_compile_definitions(bucket_test PRIVATE ETALON_ROCKSDB)
endif()
