etalon_library(
  NAME balance
  SOURCES driver.cc io.cc order_taker.cc plan.cc rebalancer.cc
  HEADERS driver.h io.h order_taker.h rebalancer.h
  DEPS bucket common placement proto store transfer wire
  TESTS balance_chaos_test.cc balance_test.cc testing/balanced.cc ../transfer/testing/cluster.cc
  TEST_DEPS sim_world)
