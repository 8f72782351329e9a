find_package(absl REQUIRED)
find_package(OpenSSL REQUIRED)
find_library(ETALON_SODIUM sodium REQUIRED)

# The object stores that etalonctl uses.
etalon_library(
  NAME backup_stores THREADS
  SOURCES directory_store.cc files.cc open_store.cc paths.cc rclone.cc s3_credentials.cc s3_prefix.cc s3_store.cc
          scratch.cc content_cipher.cc encrypted_store.cc encryption_key.cc key_check.cc name_cipher.cc s3_provider.cc
  HEADERS directory_store.h files.h open_store.h paths.h rclone.h s3_credentials.h s3_options.h s3_prefix.h s3_store.h
          scratch.h content_cipher.h encrypted_store.h encryption_key.h key_check.h name_cipher.h s3_provider.h
  DEPS child_process common env_posix security text
  LIBS ${ETALON_SODIUM} OpenSSL::Crypto absl::strings fmt::fmt nlohmann_json::nlohmann_json
  TESTS contract_test.cc directory_store_test.cc encrypted_store_test.cc s3_provider_test.cc s3_store_test.cc
  SLOW_TESTS RealS3*)
target_compile_definitions(backup_stores_test PRIVATE ETALON_S3_SERVER="${PROJECT_SOURCE_DIR}/tests/s3/server")
if(TEST backup_stores.slow)
  # These need rclone and the S3 server.
  set_tests_properties(backup_stores.slow PROPERTIES LABELS program)
endif()
