# Who may call what, checked against a real storage and router over TLS.
if(NOT ETALON_GRPC)
  return()
endif()

etalon_batches(sources access_test grants_test.cc messages_test.cc methods_test.cc raw_call.cc secured_collection.cc)
add_executable(access_test ${sources})
target_compile_definitions(access_test PRIVATE ETALON_BIN_DIR="${PROJECT_BINARY_DIR}/bin")
target_link_libraries(access_test PRIVATE etalon_api_messages etalon_operator_local etalon_router_watch etalon_rpc_client
                                          etalon_security_testing GTest::gtest_main GTest::gmock)
etalon_test_code(access_test etalon_rpc_client)
add_dependencies(access_test etalon-storage etalon-router)
add_test(NAME programs.access COMMAND access_test --gtest_brief=1)
set_tests_properties(programs.access PROPERTIES LABELS program TIMEOUT 600)
set_property(GLOBAL APPEND PROPERTY ETALON_UNIT_TESTS access_test)
