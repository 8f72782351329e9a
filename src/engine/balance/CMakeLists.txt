etalon_library(
  NAME balance
  SOURCES bucket_meter.cc busiest_buckets.cc byte_plan.cc byte_steps.cc driver.cc io.cc key_order.cc
          order_taker.cc outliers.cc parked_transfers.cc plan.cc rebalancer.cc size_search.cc standings.cc
  HEADERS bucket_meter.h busiest_buckets.h byte_plan.h byte_steps.h driver.h io.h key_order.h
          order_taker.h outliers.h parked_transfers.h rebalancer.h shard_facts.h size_search.h standings.h
  DEPS bucket common placement proto store transfer wire
  TESTS balance_chaos_test.cc balance_test.cc bytes_test.cc key_order_test.cc standings_test.cc
        testing/balanced.cc ../transfer/testing/cluster.cc
  TEST_DEPS sim_world)
