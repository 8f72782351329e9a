etalon_library(
  NAME ctl
  SOURCES bucket.cc change.cc connections.cc data.cc functions.cc import.cc store_client.cc
          kubernetes_platform.cc live_output.cc local_platform.cc manifest_edit.cc observe.cc ordered_writer.cc
          output.cc plan.cc progress_bar.cc release.cc report.cc resharding.cc schema.cc target.cc verify.cc watch.cc
          login.cc open_target.cc secret_files.cc top.cc untyped_write.cc
          delete_range.cc import_findings.cc purge.cc record_output.cc scan.cc truncate.cc
          recovery/abandon.cc recovery/recover.cc recovery/repair_buckets.cc recovery/repair_output.cc
          recovery/isolate.cc recovery/set_time_back.cc recovery/target_cluster.cc
          feed/change_lines.cc feed/journals.cc feed/watch_changes.cc
  HEADERS bucket.h change.h commands.h connections.h live_output.h manifest_edit.h ordered_writer.h output.h platform.h
          processes.h progress_bar.h resharding.h schema.h store_client.h target.h verify.h
          login.h open_target.h secret_files.h untyped_write.h import_findings.h record_options.h record_output.h
          recovery/commands.h recovery/repair_output.h recovery/target_cluster.h feed/change_lines.h feed/commands.h
  DEPS api_mapping client common ctl_files ctl_kubernetes env_posix operator_manifest operator_plan placement proto rpc
       repair rpc_client security text wire
  LIBS nlohmann_json::nlohmann_json fmt::fmt
  TESTS bucket_test.cc manifest_edit_test.cc ordered_writer_test.cc output_test.cc resharding_test.cc
        local_platform_test.cc platform_edit_test.cc store_client_test.cc verify_test.cc login_test.cc secret_files_test.cc
        feed/change_lines_test.cc
  TEST_DEPS security_testing)

etalon_library(
  NAME ctl_backup
  SOURCES backup/commands.cc backup/listing.cc backup/result_file.cc backup/runtime.cc backup/storages.cc
          backup/routers.cc export.cc backup/archive_commands.cc backup/archiver_command.cc backup/archiver_log.cc
          backup/past_state.cc
  HEADERS backup/commands.h backup/listing.h backup/result_file.h backup/runtime.h backup/storages.h
          backup/routers.h export.h backup/archive_commands.h backup/archiver_command.h backup/archiver_log.h
          backup/past_state.h
  DEPS backup backup_archive backup_rebuild backup_stores common ctl ctl_files env_posix refill repair rpc_client text
       zoned_time
  LIBS nlohmann_json::nlohmann_json fmt::fmt
  TESTS backup/archiver_log_test.cc backup/runtime_test.cc)

etalon_program(NAME etalonctl SOURCES main.cc DEPS ctl ctl_backup)
