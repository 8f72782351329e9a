etalon_library(
  NAME launcher
  SOURCES admin_secret.cc operator_process.cc view.cc
  HEADERS admin_secret.h operator_process.h view.h
  DEPS common operator_local proto rpc_client security
  LIBS nlohmann_json::nlohmann_json fmt::fmt
  TESTS view_test.cc)
