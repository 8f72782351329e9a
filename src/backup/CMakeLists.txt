find_package(absl REQUIRED)
find_package(SQLite3 REQUIRED)
find_library(ETALON_ZSTD zstd REQUIRED)

etalon_library(
  NAME backup
  SOURCES repository/catalog.cc repository/claims.cc format/coverage.cc format/data_files.cc format/manifest.cc
          repository/retention.cc restore/space_map.cc repository/verify.cc create/backup_writer.cc create/bucket_copier.cc
          create/collector.cc create/create.cc restore/restore.cc retrier.cc shard_finder.cc restore/shard_loader.cc
          repository/file_lists.cc format/index.cc
          repository/stored_files.cc temp_table.cc comparison_gate.cc export/export.cc format/gaps.cc export/route_cache.cc
          create/shard_survey.cc export/backup_reader.cc format/compatibility.cc repository/damage.cc create/file_uploader.cc
          repository/holds.cc create/packing.cc format/places.cc restore/restore_plan.cc repository/states.cc repository/tags.cc
          export/backup_export.cc export/selection.cc format/backup_expiry.cc create/stripe_reader.cc repository/damage_check.cc
          repository/dates.cc repository/storage_clock.cc restore/restore_space.cc salvage/key_search.cc salvage/salvage.cc
          salvage/log_repair.cc salvage/salvage_plan.cc salvage/salvage_reader.cc format/archive_files.cc
          journal/cut.cc journal/journal_reader.cc journal/journal_replicas.cc
          replay/overlay.cc replay/replay.cc replay/sorted_runs.cc restore/destination.cc
  HEADERS repository/catalog.h repository/claims.h format/coverage.h format/data_files.h format/layout.h format/manifest.h
          object_store.h repository/retention.h restore/space_map.h repository/verify.h create/backup_writer.h
          create/bucket_copier.h create/collector.h create/create.h restore/restore.h retrier.h runtime.h shard_finder.h
          restore/shard_loader.h storages.h create/pacer.h byte_stream.h
          repository/file_lists.h format/index.h repository/stored_files.h temp_table.h comparison_gate.h export/export.h
          format/gaps.h export/route_cache.h routers.h create/shard_survey.h export/backup_reader.h format/compatibility.h
          repository/damage.h create/file_uploader.h repository/holds.h create/packing.h format/places.h restore/restore_plan.h
          repository/states.h repository/tags.h export/backup_export.h export/selection.h format/backup_expiry.h
          create/stripe_reader.h repository/damage_check.h repository/dates.h repository/storage_clock.h restore/restore_space.h
          salvage/key_search.h salvage/log_repair.h salvage/salvage.h salvage/salvage_plan.h salvage/salvage_reader.h
          format/archive_files.h format/replay_plan.h journal/cut.h journal/journal_reader.h journal/journal_replicas.h
          replay/overlay.h replay/replay.h replay/sorted_runs.h restore/destination.h read_ahead.h
  DEPS archive_messages bucket common placement proto router_watch security store
  LIBS ${ETALON_ZSTD} absl::strings absl::time nlohmann_json::nlohmann_json SQLite3::SQLite3
  TESTS comparison_gate_test.cc format/format_test.cc format/index_test.cc create/pacer_test.cc repository/repository_test.cc
        temp_table_test.cc repository/damage_test.cc format/data_files_test.cc repository/history_test.cc create/packing_test.cc
        export/selection_test.cc repository/dates_test.cc salvage/log_repair_test.cc salvage/salvage_test.cc
        replay/replay_test.cc read_ahead_test.cc
  TEST_DEPS backup_testing)

etalon_library(
  NAME backup_archive
  SOURCES archive/archive_run.cc archive/archiver.cc archive/change_retention.cc archive/find_state.cc archive/leader_marks.cc
          archive/points.cc archive/seal_chain.cc archive/seal_writer.cc archive/segment_check.cc archive/time_cut.cc
          archive/timeline.cc archive/windows.cc
  HEADERS archive/archive_run.h archive/archiver.h archive/change_retention.h archive/find_state.h archive/leader_marks.h
          archive/points.h archive/seal_chain.h archive/seal_writer.h archive/segment_check.h archive/time_cut.h
          archive/timeline.h archive/windows.h
  DEPS backup text zoned_time
  TESTS archive/archive_test.cc
  TEST_DEPS backup_testing)

etalon_library(
  NAME backup_rebuild
  SOURCES rebuild/rebuilt_backups.cc rebuild/restore_state.cc
  HEADERS rebuild/rebuilt_backups.h rebuild/restore_state.h rebuild/subdirectory_store.h
  DEPS backup backup_archive
  TESTS rebuild/restore_state_test.cc
  TEST_DEPS backup_testing)

etalon_library(
  NAME backup_testing
  SOURCES testing/backups.cc testing/memory_object_store.cc
  HEADERS testing/backups.h testing/fake_runtime.h testing/journaled_shards.h testing/memory_object_store.h testing/repository.h
          testing/modeled_state.h
  DEPS backup)
