# Lowers the optimization of code that no record passes through. At -O3 it would take nearly half of a release build.

# The linker keeps the first copy of an inline function, which must be a fully optimized one.
etalon_own_code_first(etalon-storage storage_node storage_service store_rocksdb)
etalon_own_code_first(etalon-router router router_service store_service)
etalon_own_code_first(etalonctl ctl_files client backup)

if(NOT CMAKE_BUILD_TYPE STREQUAL Release)
  # These are mostly templates of gRPC and the command line parser, and no test spends its time in them.
  foreach(target etalon_api_services etalon_security_services etalon_services etalon-conformance etalon-operator etalon-router
          etalon-show etalon-sidecar etalon-storage etalonctl)
    target_compile_options(${target} PRIVATE -O0)
  endforeach()
  etalon_own_code_first(etalon-operator operator_node operator_kubernetes)
  return()
endif()

get_property(control_plane GLOBAL PROPERTY ETALON_LIBRARIES)
list(FILTER control_plane INCLUDE REGEX "^etalon_(operator|kube)_")
# The programs' own sources parse the command line and connect the libraries.
foreach(target ${control_plane} etalon_repair etalon_sidecar etalon-operator etalon-router etalon-storage)
  target_compile_options(${target} PRIVATE -O1)
endforeach()
# These mostly wait. Servers dispatch methods by name, so only administrative calls use the generated stubs.
foreach(target etalon_ctl_kubernetes etalon_launcher etalon_operator_local etalon_operator_manifest etalon_operator_security
        etalon_security_messages etalon_security_services etalon_services etalon_show etalon_standard_messages
        etalon-show etalon-sidecar etalonctl)
  target_compile_options(${target} PRIVATE -Og)
endforeach()
# These leave their inner loops to other libraries.
foreach(target etalon_backup etalon_backup_stores etalon_balance etalon_ctl etalon_ctl_backup etalon_metrics etalon_security)
  target_compile_options(${target} PRIVATE -O2)
endforeach()
