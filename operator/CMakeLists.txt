add_subdirectory(manifest)
add_subdirectory(plan)
add_subdirectory(metrics)
add_subdirectory(node)
add_subdirectory(security)
add_subdirectory(resources)
add_subdirectory(platform/local)
add_subdirectory(platform/kubernetes)

if(ETALON_GRPC)
  set(ETALON_WITH_GRPC ON)
  add_subdirectory(admin)
  etalon_program(
    NAME etalon-operator
    SOURCES main.cc run_kubernetes.cc run_local.cc
    DEPS env_posix kube_http kube_lease metrics operator_admin operator_kubernetes operator_local operator_metrics
         operator_node operator_security rpc)
  target_compile_definitions(etalon-operator PRIVATE ETALON_VERSION="${PROJECT_VERSION}")
endif()
