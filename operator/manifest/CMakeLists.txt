find_package(yaml-cpp REQUIRED)

# crd_schema.cc includes the CRD up to the schema of its status.
set(crd_file ${PROJECT_SOURCE_DIR}/crds/sharding.etalon.dev_shardedcollections.yaml)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${crd_file})
file(READ ${crd_file} crd)
string(FIND "${crd}" "\n          status:" crd_length)
string(SUBSTRING "${crd}" 0 ${crd_length} crd)
file(CONFIGURE OUTPUT crd_text.inc CONTENT "R\"crd(@crd@)crd\"\n" @ONLY)

etalon_library(
  NAME operator_manifest
  SOURCES abandon.cc backup_arguments.cc backup_reader.cc changes_reader.cc crd_schema.cc ineffective_fields.cc manifest.cc manifest_source.cc quantity.cc security_reader.cc spaces_reader.cc storage_reader.cc yaml_documents.cc yaml_editor.cc yaml_reader.cc yaml_values.cc
  HEADERS abandon.h backup_arguments.h backup_reader.h changes_reader.h collection_spec.h crd_schema.h ineffective_fields.h manifest.h manifest_source.h quantity.h security_reader.h spaces_reader.h storage_reader.h yaml_documents.h yaml_editor.h yaml_reader.h yaml_values.h
  DEPS common placement proto text zoned_time
  LIBS yaml-cpp fmt::fmt nlohmann_json::nlohmann_json
  TESTS backup_reader_test.cc crd_schema_test.cc ineffective_fields_test.cc manifest_source_test.cc manifest_test.cc quantity_test.cc security_reader_test.cc)
target_include_directories(etalon_operator_manifest PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
