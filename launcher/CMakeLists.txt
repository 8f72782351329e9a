etalon_library(
  NAME launcher
  SOURCES operator_process.cc view.cc
  HEADERS operator_process.h view.h
  DEPS common operator_local proto rpc_client
  LIBS nlohmann_json::nlohmann_json fmt::fmt
  TESTS view_test.cc)
