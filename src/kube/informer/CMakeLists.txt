etalon_library(
  NAME kube_informer
  SOURCES event.cc reflector.cc
  HEADERS event.h informer.h reflector.h
  DEPS common env kube_api kube_objects
  LIBS nlohmann_json::nlohmann_json
  TESTS event_test.cc informer_test.cc property_test.cc
  TEST_DEPS kube_testing sim_world)
