etalon_library(
  NAME kube_api
  SOURCES answer.cc client.cc json.cc resource.cc wall_time.cc
  HEADERS answer.h client.h json.h resource.h token_bucket.h wall_time.h
  DEPS common env
  LIBS nlohmann_json::nlohmann_json fmt::fmt
  TESTS answer_test.cc client_test.cc resource_test.cc
  TEST_DEPS kube_testing sim_world)
