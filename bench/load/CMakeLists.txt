etalon_library(
  NAME bench_load
  SOURCES channel.cc collection.cc driver.cc machine.cc report.cc reshard.cc samples.cc usage.cc workload.cc
  HEADERS channel.h collection.h driver.h json.h machine.h report.h reshard.h samples.h system.h usage.h workload.h
  DEPS launcher common env_posix operator_local proto rpc rpc_client wire
  LIBS nlohmann_json::nlohmann_json fmt::fmt
  TESTS load_test.cc)
