# The client as one of Etalon's libraries, with its tests and its conformance adapter.
find_package(gRPC CONFIG REQUIRED)
find_package(absl REQUIRED)
find_package(OpenSSL REQUIRED)

etalon_library(
  NAME client
  SOURCES ${client_sources}
  DEPS api_messages
  LIBS gRPC::grpc++ absl::base absl::synchronization OpenSSL::SSL
  TESTS test/calls_test.cc test/cursors_test.cc test/fake_router.cc test/retry_test.cc test/router_health_test.cc
        test/operations_test.cc test/secret_test.cc test/watch_test.cc
  TEST_DEPS api_services)
# The linter reads copies of the sources, so it finds their neighbours only on the include path.
target_include_directories(etalon_client PUBLIC include PRIVATE src)
target_include_directories(client_test PRIVATE src test)

etalon_program(NAME etalon-conformance SOURCES conformance/main.cc DEPS client LIBS nlohmann_json::nlohmann_json)

# install-test runs the example. This target lets the linters see it.
add_executable(bank_example EXCLUDE_FROM_ALL ${PROJECT_SOURCE_DIR}/examples/bank/cpp/bank.cc)
target_compile_options(bank_example PRIVATE ${ETALON_WARNINGS} -O0)
target_link_libraries(bank_example PRIVATE etalon_client)
