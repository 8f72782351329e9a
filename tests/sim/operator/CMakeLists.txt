find_package(absl REQUIRED)

etalon_library(
  NAME sim_operator
  SOURCES admin_port.cc kube_collection.cc kube_world.cc quorum_watch.cc ready_watch.cc security_port.cc tampering.cc
  HEADERS admin_port.h kube_collection.h kube_world.h quorum_watch.h ready_watch.h security_port.h tampering.h
  DEPS sim_collection sim_kube sim_world operator_kubernetes operator_node operator_plan operator_resources operator_security router
       security storage_node store wire proto
  LIBS absl::strings nlohmann_json::nlohmann_json fmt::fmt
  TESTS backups_test.cc changes_test.cc fields_test.cc functions_test.cc nodes_test.cc operator_test.cc repairs_test.cc shared_cluster_test.cc
        space_drops_test.cc two_operators_test.cc volumes_test.cc
  SLOW_TESTS *Image* *AgainAndAgain* *EachThing* *EveryField* *EveryObject*)
target_compile_definitions(sim_operator_test PRIVATE ETALON_FIELDS="${PROJECT_SOURCE_DIR}/tests/fixtures/crd-fields.json")

# Benchmarks of the operator: many collections, and one collection of many shards.
if(NOT ETALON_SANITIZE)
  add_library(operator_bench_support STATIC EXCLUDE_FROM_ALL bench_support.cc)
  target_compile_options(operator_bench_support PRIVATE ${ETALON_WARNINGS})
  target_link_libraries(operator_bench_support PUBLIC etalon_sim_operator)
  add_executable(collections_bench EXCLUDE_FROM_ALL collections_bench.cc)
  add_executable(shards_bench EXCLUDE_FROM_ALL operator_meter.cc scripted_pods.cc shards_bench.cc)
  foreach(bench collections_bench shards_bench)
    target_compile_options(${bench} PRIVATE ${ETALON_WARNINGS})
    target_link_libraries(${bench} PRIVATE operator_bench_support ${ETALON_MALLOC})
    set_property(GLOBAL APPEND PROPERTY ETALON_MICRO ${bench})
  endforeach()
endif()
