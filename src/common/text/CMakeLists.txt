etalon_library(
  NAME text
  SOURCES byte_reader.cc encoding.cc gzip.cc text_reader.cc utf8.cc
  HEADERS byte_reader.h encoding.h gzip.h text_reader.h utf8.h
  DEPS common
  LIBS ZLIB::ZLIB fmt::fmt
  TESTS text_reader_test.cc utf8_test.cc)
