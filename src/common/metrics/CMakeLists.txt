# Brings civetweb with it, which the tests use as a client. Debian builds it without IPv6, so it cannot be the server.
find_package(prometheus-cpp CONFIG REQUIRED)
find_library(MICROHTTPD_LIBRARY microhttpd REQUIRED)

etalon_library(
  NAME tcp_listener
  SOURCES listener.cc
  HEADERS listener.h
  DEPS common)

etalon_library(
  NAME metrics THREADS
  SOURCES http_endpoint.cc process.cc reference.cc samples.cc
  HEADERS catalogue.h http_endpoint.h process.h reference.h samples.h
  DEPS common tcp_listener
  LIBS prometheus-cpp::core ${MICROHTTPD_LIBRARY}
  TESTS http_endpoint_test.cc reference_test.cc samples_test.cc
  ALONE reference_test.cc)
target_link_libraries(metrics_test PRIVATE civetweb::civetweb)
set_source_files_properties(reference_test.cc PROPERTIES
  COMPILE_DEFINITIONS ETALON_SOURCE_DIR="${PROJECT_SOURCE_DIR}")

add_executable(metrics_reference reference_main.cc)
target_compile_options(metrics_reference PRIVATE ${ETALON_WARNINGS})
target_link_libraries(metrics_reference PRIVATE etalon_metrics)
