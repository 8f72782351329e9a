etalon_library(
  NAME kube_lease
  SOURCES lease.cc
  HEADERS lease.h
  DEPS common env kube_api
  LIBS nlohmann_json::nlohmann_json
  TESTS lease_test.cc
  TEST_DEPS kube_testing sim_world)
