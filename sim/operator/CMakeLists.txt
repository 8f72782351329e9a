etalon_library(
  NAME sim_operator
  SOURCES admin_port.cc kube_collection.cc kube_world.cc tampering.cc
  HEADERS admin_port.h kube_collection.h kube_world.h tampering.h
  DEPS sim_collection sim_kube sim_world operator_kubernetes operator_node operator_plan operator_resources router storage_node store wire proto
  LIBS nlohmann_json::nlohmann_json fmt::fmt
  TESTS fields_test.cc operator_test.cc shared_cluster_test.cc volumes_test.cc
  SLOW_TESTS *Image* *AgainAndAgain* *EachThing* *EveryField* *EveryObject*)
target_compile_definitions(sim_operator_test PRIVATE ETALON_FIELDS="${PROJECT_SOURCE_DIR}/tests/fixtures/crd-fields.json")

# One run over a thousand collections gives all figures of the operator; no test looks at them.
if(NOT ETALON_SANITIZE)
  add_executable(collections_bench EXCLUDE_FROM_ALL collections_bench.cc)
  target_compile_options(collections_bench PRIVATE ${ETALON_WARNINGS})
  target_link_libraries(collections_bench PRIVATE etalon_sim_operator ${ETALON_MALLOC})
  set_property(GLOBAL APPEND PROPERTY ETALON_MICRO collections_bench)
endif()
