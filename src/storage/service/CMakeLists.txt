find_package(gRPC CONFIG REQUIRED)

etalon_library(
  NAME storage_service
  SOURCES admin_service.cc pipes.cc
  HEADERS admin_service.h pipes.h
  DEPS common env wire services rpc security_access
  TESTS storage_service_test.cc
  TEST_DEPS rpc_client rpc_testing)
