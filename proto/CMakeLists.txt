etalon_proto(
  NAME proto
  FILES etalon/v1/common.proto etalon/v1/call.proto etalon/v1/topology.proto etalon/v1/log.proto
        etalon/v1/admin.proto etalon/v1/peer.proto etalon/v1/router.proto
        etalon/v1/replication.proto)

etalon_library(
  NAME wire
  SOURCES change_view.cc elements.cc functions.cc json.cc latency_histogram.cc replies.cc version.cc wire.cc
  HEADERS alerts.h archiver.h change_view.h elements.h format.h functions.h json.h latency_histogram.h replies.h lost_majority.h move_limit.h request_ttl.h spaces.h version.h wire.h
  DEPS common proto
  TESTS latency_histogram_test.cc replies_test.cc wire_test.cc
  ALONE version.cc wire_test.cc)
set_source_files_properties(version.cc PROPERTIES COMPILE_DEFINITIONS ETALON_VERSION="${PROJECT_VERSION}")
set_source_files_properties(wire_test.cc PROPERTIES
  COMPILE_DEFINITIONS ETALON_SOURCE_DIR="${PROJECT_SOURCE_DIR}")

# The typed API for applications. It is not in the precompiled header, because few sources use it.
etalon_proto(NAME api_messages FILES etalon/api/v1/store.proto)

etalon_library(
  NAME api_mapping
  SOURCES api_mapping.cc
  HEADERS api_mapping.h
  DEPS api_messages common proto text wire
  TESTS api_mapping_test.cc)

etalon_proto(NAME archive_messages FILES etalon/v1/archive.proto)
target_link_libraries(etalon_archive_messages PUBLIC etalon_proto)

etalon_proto(NAME security_messages FILES etalon/v1/security.proto)

# Only rpc/, the programs and their service adapters may link this.
if(ETALON_GRPC)
  find_package(gRPC CONFIG REQUIRED)
  etalon_proto(NAME service_messages FILES etalon/v1/services.proto)
  target_link_libraries(etalon_service_messages PUBLIC etalon_proto)
  etalon_grpc(NAME services FILES etalon/v1/services.proto DEPS service_messages)
  etalon_grpc(NAME api_services FILES etalon/api/v1/store.proto DEPS api_messages)
  etalon_grpc(NAME security_services FILES etalon/v1/security.proto DEPS security_messages)
endif()
