find_package(gRPC CONFIG REQUIRED)

etalon_library(
  NAME call_stream
  SOURCES call_stream.cc
  HEADERS call_stream.h endpoint_clients.h
  DEPS common env rpc)

etalon_library(
  NAME router_service
  SOURCES client_stream.cc router_service.cc
  HEADERS client_stream.h router_service.h
  DEPS call_stream common env wire services rpc security_access
  TESTS router_service_test.cc
  TEST_DEPS rpc_client rpc_testing)

# The paging logic of the typed API. It does not use gRPC.
etalon_library(
  NAME router_pagers
  SOURCES batch_get_pager.cc map_pager.cc resume_token.cc scan_pager.cc
  HEADERS batch_get_pager.h map_pager.h resume_token.h scan_pager.h
  DEPS api_mapping common router_pager wire
  TESTS batch_get_pager_test.cc map_pager_test.cc testing/pagers.h scan_pager_test.cc)

etalon_library(
  NAME store_service
  SOURCES api_status.cc batch_stream.cc paged_call.cc store_service.cc
  HEADERS api_status.h batch_stream.h paged_call.h store_service.h
  DEPS api_mapping call_stream common env router_pager router_pagers router_watch rpc security_access wire
  TESTS store_service_test.cc
  TEST_DEPS api_services rpc_testing)
