find_package(OpenSSL REQUIRED)

etalon_library(
  NAME operator_resources
  SOURCES build.cc jobs.cc labels.cc routers.cc storages.cc
  HEADERS build.h jobs.h labels.h resources.h
  DEPS common kube_api kube_objects operator_manifest operator_plan
  LIBS nlohmann_json::nlohmann_json fmt::fmt OpenSSL::Crypto
  TESTS resources_test.cc)
target_compile_definitions(operator_resources_test PRIVATE ETALON_TESTDATA="${CMAKE_CURRENT_SOURCE_DIR}/testdata")
