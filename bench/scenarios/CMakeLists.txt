etalon_library(
  NAME bench_scenarios
  SOURCES backup.cc backup_buckets.cc backup_location.cc discovery.cc functions.cc large.cc new_replica.cc operations.cc recovery.cc run.cc scenario.cc
  HEADERS backup.h backup_buckets.h backup_location.h functions.h large.h new_replica.h operations.h run.h scenario.h
  DEPS bench_limits bench_load launcher bench_peers common operator_local operator_manifest proto rpc_client
  LIBS etalon_client nlohmann_json::nlohmann_json fmt::fmt
  TESTS functions_test.cc scenario_test.cc)
target_compile_definitions(etalon_bench_scenarios PRIVATE ETALON_BENCH_S3_SERVER="${PROJECT_SOURCE_DIR}/tests/s3/server")
target_compile_definitions(bench_scenarios_test PRIVATE ETALON_SCENARIOS="${CMAKE_CURRENT_SOURCE_DIR}")
