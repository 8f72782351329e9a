find_package(absl REQUIRED)

etalon_library(
  NAME zoned_time
  SOURCES zoned_time.cc
  HEADERS zoned_time.h
  DEPS common
  LIBS absl::strings absl::time
  TESTS zoned_time_test.cc)
