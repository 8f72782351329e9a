find_package(absl REQUIRED)

etalon_library(
  NAME kube_objects
  SOURCES config_data.cc content_digest.cc objects.cc packed.cc texts.cc
  HEADERS config_data.h content_digest.h objects.h packed.h texts.h
  DEPS common text
  LIBS nlohmann_json::nlohmann_json ZLIB::ZLIB absl::strings
  TESTS objects_test.cc packed_test.cc)
