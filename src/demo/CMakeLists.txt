etalon_library(
  NAME show
  SOURCES accounts.cc client.cc import.cc load.cc mirror.cc package_index.cc story.cc verify.cc
  HEADERS accounts.h client.h import.h latency.h load.h mirror.h package_index.h screen.h story.h verify.h
  DEPS launcher common env_posix operator_local proto rpc rpc_client
  LIBS etalon_client nlohmann_json::nlohmann_json fmt::fmt
  TESTS package_index_test.cc)

etalon_program(NAME etalon-show SOURCES main.cc DEPS show)
