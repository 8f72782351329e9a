etalon_library(
  NAME ctl
  SOURCES bucket.cc change.cc collection_scan.cc data.cc export.cc import.cc manifest_edit.cc observe.cc
          ordered_writer.cc output.cc plan.cc progress_bar.cc release.cc report.cc schema.cc target.cc
  HEADERS bucket.h collection_scan.h commands.h manifest_edit.h ordered_writer.h output.h progress_bar.h schema.h
          target.h
  DEPS common ctl_files env_posix operator_manifest operator_plan placement proto rpc_client text wire
  LIBS nlohmann_json::nlohmann_json fmt::fmt
  TESTS bucket_test.cc collection_scan_test.cc manifest_edit_test.cc ordered_writer_test.cc output_test.cc)

etalon_program(NAME etalonctl SOURCES main.cc DEPS ctl)
