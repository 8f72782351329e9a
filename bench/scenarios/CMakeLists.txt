etalon_library(
  NAME bench_scenarios
  SOURCES backup.cc discovery.cc functions.cc large.cc new_replica.cc recovery.cc run.cc scenario.cc
  HEADERS backup.h functions.h large.h new_replica.h run.h scenario.h
  DEPS bench_limits bench_load launcher bench_peers common operator_local operator_manifest proto rpc_client
  LIBS nlohmann_json::nlohmann_json fmt::fmt
  TESTS functions_test.cc scenario_test.cc)
target_compile_definitions(bench_scenarios_test PRIVATE ETALON_SCENARIOS="${CMAKE_CURRENT_SOURCE_DIR}")
