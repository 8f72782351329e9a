etalon_library(
  NAME router_metrics
  SOURCES router_families.cc
  HEADERS router_families.h
  DEPS common metrics proto router
  TESTS router_families_test.cc
  TEST_DEPS wire)
