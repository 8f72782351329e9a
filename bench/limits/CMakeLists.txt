# etalon-bench finds the shim in its own directory.
add_library(etalon_slow_disk MODULE slow_disk.cc)
target_include_directories(etalon_slow_disk PRIVATE ${ETALON_INCLUDE_ROOTS})
target_compile_options(etalon_slow_disk PRIVATE ${ETALON_WARNINGS})
target_link_libraries(etalon_slow_disk PRIVATE ${CMAKE_DL_LIBS})
set_target_properties(etalon_slow_disk PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)

etalon_library(
  NAME bench_limits
  SOURCES cgroup.cc confinement.cc delayed_network.cc
  HEADERS cgroup.h confinement.h delayed_network.h slow_disk.h
  DEPS common env_posix operator_local
  LIBS fmt::fmt
  TESTS limits_test.cc)
add_dependencies(bench_limits_test etalon_slow_disk)
target_compile_definitions(bench_limits_test PRIVATE ETALON_SLOW_DISK="$<TARGET_FILE:etalon_slow_disk>")
