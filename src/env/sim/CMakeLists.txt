# Test-only: nothing in a program links it.
etalon_library(
  NAME sim_world
  SOURCES disk.cc events.cc network.cc node_env.cc platter.cc world.cc
  HEADERS disk.h events.h network.h node_env.h platter.h world.h
  DEPS common env
  TESTS disk_test.cc platter_test.cc world_test.cc)
