add_subdirectory(limits)
add_subdirectory(load)
add_subdirectory(peers)
add_subdirectory(scenarios)
add_subdirectory(report)
add_subdirectory(micro)

etalon_program(NAME etalon-bench SOURCES main.cc DEPS bench_load bench_report bench_scenarios operator_local)
add_dependencies(etalon-bench etalon_slow_disk)

# Scenarios for a second each, and the report: they are run by people only now and then, and must not rot.
add_test(NAME programs.bench COMMAND ${PROJECT_SOURCE_DIR}/tests/scripts/bench.sh ${PROJECT_BINARY_DIR}/bin basic)
add_test(NAME programs.bench.all COMMAND ${PROJECT_SOURCE_DIR}/tests/scripts/bench.sh ${PROJECT_BINARY_DIR}/bin all)
set_tests_properties(programs.bench programs.bench.all PROPERTIES LABELS program TIMEOUT 600)
