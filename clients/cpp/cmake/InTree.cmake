# The client as one of Etalon's libraries, with its tests and its conformance adapter.
find_package(gRPC CONFIG REQUIRED)
find_package(absl REQUIRED)

# All sources include gRPC's headers, so one translation unit is much cheaper than two.
if(ETALON_BATCH GREATER 1)
  set(ETALON_BATCH 16)
endif()

etalon_library(
  NAME client
  SOURCES ${client_sources}
  DEPS api_messages
  LIBS gRPC::grpc++ absl::base absl::synchronization)
target_include_directories(etalon_client PUBLIC include)

etalon_program(NAME etalon-conformance SOURCES conformance/main.cc DEPS client LIBS nlohmann_json::nlohmann_json)
target_compile_options(etalon-conformance PRIVATE -O0)
