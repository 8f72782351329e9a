find_package(absl REQUIRED)

# The router without gRPC; service/ adapts it.
etalon_library(
  NAME router
  SOURCES call/call.cc call/choose.cc call/map_call.cc call/outbox.cc call/read_pacer.cc call/target.cc call/verdict.cc
          feed/feed.cc
          node/alerts.cc node/blocked_calls.cc node/bucket_tracker.cc node/call_host.cc node/calls.cc node/counters.cc
          node/discovery.cc node/feeds.cc node/health.cc node/map_plan.cc node/maps.cc node/node.cc node/prober.cc
          node/reporter.cc node/requests.cc node/responder.cc node/routes.cc node/scheduler.cc node/syncs.cc
          node/slow_call_log.cc node/topology.cc node/topology_fetcher.cc node/windows.cc node/watch_steps.cc
          table/bucket_table.cc table/claims.cc table/describe.cc table/directory.cc
          table/ownership.cc table/unclaimed.cc
  HEADERS call/call.h call/choose.h call/map_call.h call/outbox.h call/target.h call/verdict.h
          call/flow.h call/id_lifetime.h call/read_pacer.h
          feed/feed.h
          node/alarms.h node/alerts.h node/backlogs.h node/blocked_calls.h node/bucket_tracker.h node/call_host.h
          node/calls.h node/clients.h node/counters.h node/discovery.h node/feeds.h node/health.h node/host.h
          node/map_plan.h node/maps.h node/news.h node/node.h node/options.h node/outages.h node/prober.h
          node/reporter.h node/requests.h node/responder.h node/routes.h node/scheduler.h node/sender.h node/syncs.h
          node/slow_call_log.h node/topology.h node/topology_fetcher.h node/troubles.h node/windows.h node/watch_steps.h
          table/bucket_table.h table/claims.h table/describe.h table/directory.h table/ownership.h
          table/unclaimed.h
  DEPS common env placement proto text wire
  LIBS absl::flat_hash_map
  TESTS call/call_test.cc call/choose_test.cc call/outbox_test.cc call/target_test.cc
        feed/feed_test.cc
        node/alarms_test.cc node/alerts_test.cc node/calls_bulk_test.cc node/calls_test.cc node/feeds_test.cc
        node/health_test.cc node/map_failures_test.cc node/maps_test.cc node/node_test.cc node/reads_test.cc
        table/bucket_table_test.cc table/describe_test.cc table/directory_test.cc
        table/ownership_test.cc node/late_writes_test.cc node/waiting_calls_test.cc
        node/idle_shards_test.cc node/slow_call_log_test.cc
        testing/cluster.cc testing/cluster.h testing/fake_storage.cc testing/fake_storage.h testing/maps.h
  TEST_DEPS sim_world)

etalon_library(
  NAME router_pager
  SOURCES call/pager.cc
  HEADERS call/pager.h
  DEPS common proto wire)

# Store.Watch without gRPC, so that the simulator runs it too.
etalon_library(
  NAME router_watch
  SOURCES watch/confirmation.cc watch/shard_cursors.cc watch/watch_scope.cc watch/watcher.cc
  HEADERS watch/confirmation.h watch/shard_cursors.h watch/watch_scope.h watch/watcher.h
  DEPS api_mapping api_messages common proto router_pager text wire
  TESTS watch/watcher_test.cc)

add_subdirectory(metrics)

if(ETALON_GRPC)
  set(ETALON_WITH_GRPC ON)
  add_subdirectory(service)
  etalon_program(NAME etalon-router SOURCES main.cc DEPS env_posix router router_metrics router_service rpc
                 security_metrics store_service)
  target_compile_definitions(etalon-router PRIVATE ETALON_VERSION="${PROJECT_VERSION}")
endif()
