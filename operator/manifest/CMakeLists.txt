find_package(yaml-cpp REQUIRED)

etalon_library(
  NAME operator_manifest
  SANITIZED
  SOURCES manifest.cc manifest_source.cc quantity.cc security_reader.cc yaml_documents.cc yaml_reader.cc
  HEADERS collection_spec.h manifest.h manifest_source.h quantity.h security_reader.h yaml_documents.h yaml_reader.h
  DEPS common placement proto text
  LIBS yaml-cpp fmt::fmt
  TESTS manifest_source_test.cc manifest_test.cc quantity_test.cc security_reader_test.cc)
