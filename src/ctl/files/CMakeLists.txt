find_package(absl REQUIRED)
find_library(ETALON_CSV csv REQUIRED)

# The files of import and export. No gRPC, so the sanitizer builds and the fuzzer cover it.
etalon_library(
  NAME ctl_files
  SOURCES csv_reader.cc input_file.cc json_reader.cc output_file.cc record.cc record_reader.cc
          csv_rows.cc expiry.cc field_path.cc repeated_keys.cc token_file.cc
  HEADERS csv_reader.h document.h input_file.h json_reader.h output_file.h record.h record_reader.h
          csv_options.h csv_rows.h expiry.h field_path.h repeated_keys.h token_file.h
  DEPS common env_posix placement text zoned_time
  LIBS ${ETALON_CSV} ZLIB::ZLIB absl::flat_hash_set absl::strings absl::time nlohmann_json::nlohmann_json fmt::fmt
  TESTS expiry_test.cc output_file_test.cc record_reader_test.cc repeated_keys_test.cc token_file_test.cc)
