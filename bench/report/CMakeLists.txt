etalon_library(
  NAME bench_report
  SOURCES page.cc results.cc stacks.cc svg.cc targets.cc
  HEADERS page.h results.h stacks.h svg.h targets.h
  DEPS common
  LIBS nlohmann_json::nlohmann_json fmt::fmt
  TESTS report_test.cc targets_test.cc)
