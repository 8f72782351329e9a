# How etalonctl reaches a collection on Kubernetes. No gRPC, so the sanitizer builds cover it.
etalon_library(
  NAME ctl_kubernetes THREADS
  SOURCES forward_pool.cc kubectl.cc objects.cc plugin.cc port_forward.cc router_tunnel.cc
  HEADERS forward_pool.h kubectl.h objects.h plugin.h port_forward.h router_tunnel.h
  DEPS child_process common env_posix operator_plan
  LIBS nlohmann_json::nlohmann_json fmt::fmt
  TESTS forward_pool_test.cc kubectl_test.cc objects_test.cc plugin_test.cc router_tunnel_test.cc)
