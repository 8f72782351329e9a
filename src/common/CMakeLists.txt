etalon_library(
  NAME common
  SOURCES address.cc bytes.cc check.cc crc32c.cc deployment.cc ids.cc logger.cc random.cc reason.cc status.cc
          termination.cc
  HEADERS address.h bytes.h check.h crc32c.h division.h deployment.h exit_codes.h recovery_terms.h ids.h logger.h random.h reason.h recent_texts.h
          log_throttle.h status.h termination.h time.h token_bucket.h unique_function.h
  LIBS fmt::fmt
  TESTS address_test.cc bytes_test.cc crc32c_test.cc deployment_test.cc ids_test.cc random_test.cc status_test.cc
        termination_test.cc token_bucket_test.cc unique_function_test.cc)

add_subdirectory(metrics)
add_subdirectory(text)
add_subdirectory(zoned_time)
