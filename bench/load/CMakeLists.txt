etalon_library(
  NAME bench_load
  SOURCES channel.cc client_channel.cc clone_directory.cc collection.cc driver.cc fill.cc fill_cache.cc machine.cc peaks.cc
          report.cc load_step.cc reshard.cc samples.cc usage.cc verify.cc workload.cc
  HEADERS channel.h client_channel.h clone_directory.h collection.h driver.h fill.h fill_cache.h json.h ledger.h machine.h
          peaks.h report.h load_step.h reshard.h samples.h system.h usage.h verify.h workload.h
  DEPS bench_limits launcher common env_posix operator_local placement proto rpc rpc_client security store wire
  LIBS etalon_client nlohmann_json::nlohmann_json fmt::fmt
  TESTS clone_directory_test.cc driver_test.cc fill_cache_test.cc load_step_test.cc load_test.cc records_test.cc)
