# Test-only, like all of sim/.
etalon_library(
  NAME sim_kube
  SOURCES answer.cc api_server.cc kinds.cc kubelets.cc reconciler.cc rules.cc store.cc target.cc transport.cc
          watch_feed.cc workloads.cc
  HEADERS answer.h api_server.h kinds.h kubelets.h later.h reconciler.h rules.h store.h target.h transport.h
          watch_feed.h workloads.h
  DEPS common env kube_api
  LIBS nlohmann_json::nlohmann_json fmt::fmt
  TESTS api_server_test.cc transport_test.cc whole_test.cc workloads_test.cc
  TEST_DEPS kube_informer sim_world)
