# Losses of power on a real file system. See docs/internals/testing.md.
if(NOT ETALON_GRPC OR NOT ETALON_ROCKSDB OR ETALON_SANITIZE)
  return()
endif()

# Loaded into the replicas.
add_library(powercut_preload MODULE preload.cc)
target_include_directories(powercut_preload PRIVATE ${ETALON_INCLUDE_ROOTS})
target_compile_options(powercut_preload PRIVATE ${ETALON_WARNINGS})

add_executable(powercut_replica replica_main.cc)
etalon_test_code(powercut_replica etalon_storage_node)
target_link_libraries(powercut_replica PRIVATE etalon_env_posix etalon_storage_node etalon_store_rocksdb)

etalon_batches(sources powercut_test cut_disk.cc powercut_test.cc process.cc story.cc writer.cc)
add_executable(powercut_test ${sources})
target_compile_definitions(powercut_test PRIVATE ETALON_POWERCUT_REPLICA="$<TARGET_FILE:powercut_replica>"
                                                 ETALON_POWERCUT_PRELOAD="$<TARGET_FILE:powercut_preload>")
target_link_libraries(powercut_test PRIVATE etalon_operator_local etalon_sim_world etalon_wire GTest::gtest_main)
etalon_test_code(powercut_test etalon_wire)
add_dependencies(powercut_test powercut_preload powercut_replica)
gtest_discover_tests(
  powercut_test
  TEST_PREFIX programs.
  DISCOVERY_MODE PRE_TEST
  PROPERTIES LABELS program TIMEOUT 600)
set_property(GLOBAL APPEND PROPERTY ETALON_UNIT_TESTS powercut_test)
