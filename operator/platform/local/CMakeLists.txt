etalon_library(
  NAME operator_local
  SOURCES child_process.cc directory_secret_store.cc files.cc function_directory.cc local_platform.cc manifest_file.cc ports.cc program_probe.cc records.cc ctl_runner.cc status_file.cc volume_watch.cc
  HEADERS child_process.h directory_secret_store.h files.h function_directory.h local_platform.h manifest_file.h ports.h program_probe.h records.h ctl_runner.h status_file.h volume_watch.h
  DEPS common env env_posix operator_manifest operator_node operator_plan operator_security proto security wire
  LIBS nlohmann_json::nlohmann_json
  TESTS child_process_test.cc directory_secret_store_test.cc files_test.cc function_directory_test.cc local_platform_test.cc manifest_file_test.cc program_probe_test.cc ctl_runner_test.cc)
