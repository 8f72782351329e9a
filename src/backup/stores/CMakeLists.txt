# The object stores that etalonctl uses.
etalon_library(
  NAME backup_stores THREADS
  SOURCES directory_store.cc files.cc open_store.cc paths.cc rclone.cc s3_credentials.cc s3_prefix.cc s3_store.cc
          scratch.cc
  HEADERS directory_store.h files.h open_store.h paths.h rclone.h s3_credentials.h s3_options.h s3_prefix.h s3_store.h
          scratch.h
  DEPS child_process common env_posix security text
  LIBS fmt::fmt
  TESTS contract_test.cc directory_store_test.cc s3_store_test.cc
  SLOW_TESTS RealS3*)
target_compile_definitions(backup_stores_test PRIVATE ETALON_S3_SERVER="${PROJECT_SOURCE_DIR}/tests/s3/server")
if(TEST backup_stores.slow)
  # These need rclone and the S3 server.
  set_tests_properties(backup_stores.slow PROPERTIES LABELS program)
endif()
