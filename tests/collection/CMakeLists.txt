# Whole collections of real processes on this machine. See docs/internals/testing.md.
if(NOT ETALON_GRPC)
  return()
endif()

# Loaded into storages by machines.cc.
add_library(bad_disk_preload MODULE bad_disk_preload.cc)
target_compile_options(bad_disk_preload PRIVATE ${ETALON_WARNINGS})

# Loaded into storages and routers by wrong_clocks_test.cc.
add_library(wrong_clock_preload MODULE wrong_clock_preload.cc)
target_compile_options(wrong_clock_preload PRIVATE ${ETALON_WARNINGS})

# What the tests here and in tests/chaos/ are made of.
etalon_batches(sources collection_testing calls.cc collection.cc load.cc machines.cc)
add_library(collection_testing STATIC ${sources})
etalon_test_code(collection_testing etalon_rpc_client)
target_compile_definitions(collection_testing PUBLIC ETALON_BIN_DIR="${PROJECT_BINARY_DIR}/bin"
                                              PRIVATE ETALON_BAD_DISK_PRELOAD="$<TARGET_FILE:bad_disk_preload>")
target_link_libraries(collection_testing PUBLIC etalon_env_posix etalon_launcher etalon_operator_local etalon_rpc_client
                                                nlohmann_json::nlohmann_json fmt::fmt GTest::gtest)
add_dependencies(collection_testing etalon-storage etalon-router etalon-sidecar etalon-operator etalonctl bad_disk_preload)

etalon_batches(sources collection_test
  api_test.cc backup_test.cc bad_client_test.cc ctl_test.cc damaged_split_test.cc disaster.cc disaster_test.cc
  export_test.cc formats_test.cc full_disk_test.cc graceful_test.cc large_test.cc lost_disk_test.cc money_test.cc
  network_test.cc operator_test.cc prometheus_test.cc purge_test.cc recover_test.cc restore_test.cc retry_test.cc security_test.cc
  salvage_test.cc show_test.cc spec_change_test.cc stall_test.cc table_move_test.cc windows_test.cc zones_test.cc
  ctl_records_test.cc damaged_files_test.cc wrong_clocks_test.cc drop_space_test.cc change_feed_test.cc feed_reader.cc)
add_executable(collection_test ${sources})
etalon_test_code(collection_test etalon_rpc_client)
target_link_libraries(collection_test PRIVATE collection_testing etalon_api_services etalon_child_process etalon_metrics etalon_rpc_testing etalon_services
                                              etalon_router_watch etalon_security_testing etalon_show etalon_store_rocksdb_testing GTest::gtest_main GTest::gmock)
target_compile_definitions(collection_test PRIVATE ETALON_FIXTURES="${PROJECT_SOURCE_DIR}/tests/fixtures"
                                                   ETALON_RULES="${PROJECT_SOURCE_DIR}/charts/etalon/rules.yaml"
                                                   ETALON_S3_SERVER="${PROJECT_SOURCE_DIR}/tests/s3/server")
target_compile_definitions(collection_test PRIVATE ETALON_WRONG_CLOCK_PRELOAD="$<TARGET_FILE:wrong_clock_preload>")
add_dependencies(collection_test wrong_clock_preload)
gtest_discover_tests(
  collection_test
  TEST_PREFIX programs.
  DISCOVERY_MODE PRE_TEST
  PROPERTIES LABELS program TIMEOUT 300)

etalon_batches(sources point_in_time_test archive_fixture.cc archive_test.cc ledger.cc point_in_time_test.cc)
add_executable(point_in_time_test ${sources})
etalon_test_code(point_in_time_test etalon_rpc_client)
target_link_libraries(point_in_time_test PRIVATE collection_testing etalon_child_process etalon_client GTest::gtest_main GTest::gmock)
target_compile_definitions(point_in_time_test PRIVATE ETALON_S3_SERVER="${PROJECT_SOURCE_DIR}/tests/s3/server"
                                                      ETALON_FIXTURES="${PROJECT_SOURCE_DIR}/tests/fixtures"
                                                      ETALON_WRONG_CLOCK_PRELOAD="$<TARGET_FILE:wrong_clock_preload>")
add_dependencies(point_in_time_test wrong_clock_preload)
gtest_discover_tests(
  point_in_time_test
  TEST_PREFIX programs.
  DISCOVERY_MODE PRE_TEST
  PROPERTIES LABELS program TIMEOUT 300)

# No test of ctest's: e2e/ runs it against a collection on Kubernetes.
add_executable(kubernetes_load EXCLUDE_FROM_ALL kubernetes_load.cc)
etalon_test_code(kubernetes_load etalon_rpc_client)
target_link_libraries(kubernetes_load PRIVATE collection_testing GTest::gtest_main)
