etalon_library(
  NAME common
  SOURCES bytes.cc check.cc crc32c.cc ids.cc logger.cc random.cc reason.cc status.cc
  HEADERS bytes.h check.h crc32c.h exit_codes.h ids.h logger.h random.h reason.h status.h time.h unique_function.h
  LIBS fmt::fmt
  TESTS bytes_test.cc crc32c_test.cc ids_test.cc random_test.cc status_test.cc unique_function_test.cc)

add_subdirectory(metrics)
add_subdirectory(text)
