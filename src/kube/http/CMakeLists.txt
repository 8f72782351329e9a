find_package(cpprestsdk REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(yaml-cpp REQUIRED)

etalon_library(
  NAME kube_http THREADS
  SOURCES credentials.cc inbox.cc kubeconfig.cc line_framer.cc rest_transport.cc tls.cc
  HEADERS credentials.h inbox.h kubeconfig.h line_framer.h openssl_ptr.h rest_transport.h tls.h transport.h
  DEPS common env env_posix
  LIBS cpprestsdk::cpprest OpenSSL::SSL yaml-cpp fmt::fmt
  TESTS credentials_test.cc inbox_test.cc line_framer_test.cc rest_transport_test.cc tls_test.cc
        testing/certificates.cc testing/hostile_server.cc
  ALONE rest_transport.cc)
# GCC falsely reports a copy of one byte in the library's container_buffer.
set_property(SOURCE rest_transport.cc APPEND PROPERTY COMPILE_OPTIONS -Wno-array-bounds -Wno-stringop-overflow)
if(ETALON_SANITIZE)
  # Debian's library has type information of its own for the templates of its headers: all its streams look wrong.
  set_property(SOURCE rest_transport.cc APPEND PROPERTY COMPILE_OPTIONS -fno-sanitize=vptr)
endif()
set_property(TEST kube_http PROPERTY ENVIRONMENT "TSAN_OPTIONS=suppressions=${CMAKE_CURRENT_SOURCE_DIR}/tsan.supp")
