# libFuzzer targets; only in the asan build (clang 14, ETALON_FUZZ). By hand, for longer:
#   build/asan/fuzz/<name>_fuzz /tmp/corpus tests/fuzz/corpus/<name> -max_total_time=600
# SANITIZED targets need only libraries that are SANITIZED too (see etalon_library), so CI runs them.
function(etalon_fuzz)
  cmake_parse_arguments(A "SANITIZED" "NAME" "DEPS" ${ARGN})
  set(target ${A_NAME}_fuzz)
  add_executable(${target} ${target}.cc)
  target_compile_options(${target} PRIVATE ${ETALON_WARNINGS})
  target_link_options(${target} PRIVATE -fsanitize=fuzzer)
  list(TRANSFORM A_DEPS PREPEND etalon_)
  target_link_libraries(${target} PRIVATE ${A_DEPS})
  # What is found goes to the first directory, never into the sources.
  file(MAKE_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/${A_NAME} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${A_NAME})
  add_test(NAME fuzz.${A_NAME} COMMAND ${target} ${CMAKE_CURRENT_BINARY_DIR}/${A_NAME}
           ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${A_NAME} -max_total_time=5 -timeout=20 -rss_limit_mb=4096)
  set_tests_properties(fuzz.${A_NAME} PROPERTIES LABELS fuzz TIMEOUT 900)
  set_property(GLOBAL APPEND PROPERTY ETALON_FUZZ_TARGETS ${target})
  if(A_SANITIZED)
    set_property(TEST fuzz.${A_NAME} APPEND PROPERTY LABELS sanitized)
    set_property(GLOBAL APPEND PROPERTY ETALON_SANITIZED ${target})
  endif()
endfunction()

etalon_fuzz(NAME backup DEPS backup security)
etalon_fuzz(NAME elements SANITIZED DEPS proto wire)
etalon_fuzz(NAME http DEPS kube_http)
etalon_fuzz(NAME import SANITIZED DEPS ctl_files)
etalon_fuzz(NAME log SANITIZED DEPS log)
etalon_fuzz(NAME lua_json SANITIZED DEPS function)
etalon_fuzz(NAME lua_pattern SANITIZED DEPS function)
etalon_fuzz(NAME entry DEPS bucket)
etalon_fuzz(NAME manifest SANITIZED DEPS operator_manifest)
etalon_fuzz(NAME message DEPS sim_cluster)
etalon_fuzz(NAME object DEPS kube_api kube_objects)
etalon_fuzz(NAME security DEPS security)
etalon_fuzz(NAME table SANITIZED DEPS placement)
etalon_fuzz(NAME watch DEPS kube_informer kube_testing sim_world)

# The pagers do not use gRPC, but their directory is left out of a build without it.
etalon_fuzz(NAME resume_token DEPS api_mapping common wire)
foreach(source map_pager pager resume_token scan_pager)
  target_sources(resume_token_fuzz PRIVATE ${PROJECT_SOURCE_DIR}/src/router/service/${source}.cc)
endforeach()

get_property(targets GLOBAL PROPERTY ETALON_FUZZ_TARGETS)
add_custom_target(fuzz_targets DEPENDS ${targets})
