etalon_library(
  NAME placement
  SOURCES etalon.cc hash.cc modulus.cc moves.cc routing_table.cc shard_by.cc split.cc
  HEADERS bucket_digest.h etalon.h hash.h generation.h modulus.h moves.h routing_table.h shard_by.h split.h
  DEPS common
  TESTS etalon_test.cc hash_test.cc modulus_test.cc moves_test.cc routing_table_test.cc shard_by_test.cc
        split_test.cc bucket_digest_test.cc
  ALONE hash_test.cc)
set_source_files_properties(hash_test.cc PROPERTIES
  COMPILE_DEFINITIONS ETALON_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
