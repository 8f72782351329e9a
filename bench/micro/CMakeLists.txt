# Google Benchmark programs. No test looks at their figures, which depend on the machine.
find_package(benchmark REQUIRED)

# etalon_micro(NAME DEPS...)
function(etalon_micro name)
  set(deps ${ARGN})
  list(TRANSFORM deps PREPEND etalon_)
  add_executable(${name}_bench ${name}_bench.cc)
  target_include_directories(${name}_bench PRIVATE ${PROJECT_SOURCE_DIR})
  target_compile_options(${name}_bench PRIVATE ${ETALON_WARNINGS})
  target_link_libraries(${name}_bench PRIVATE ${deps} benchmark::benchmark_main)
  set_property(GLOBAL APPEND PROPERTY ETALON_MICRO ${name}_bench)
endfunction()

etalon_micro(placement placement)
# A million buckets over a thousand shards, once: prints how long it took, fails if the plan is wrong.
add_test(NAME placement.million_buckets
         COMMAND placement_bench --benchmark_filter=PlanMillionBuckets --benchmark_min_time=0)
set_tests_properties(placement.million_buckets PROPERTIES LABELS unit TIMEOUT 300)
set_property(GLOBAL APPEND PROPERTY ETALON_UNSANITIZED placement_bench)
etalon_micro(codec rpc wire)
etalon_micro(buckets bucket)
etalon_micro(table router)
if(ETALON_ROCKSDB)
  etalon_micro(store store_rocksdb)
  etalon_micro(apply bucket store_rocksdb)
endif()
etalon_micro(log log env_posix)
etalon_micro(consensus consensus)

add_executable(hops hops.cc)
target_include_directories(hops PRIVATE ${PROJECT_SOURCE_DIR})
target_compile_options(hops PRIVATE ${ETALON_WARNINGS})
target_link_libraries(hops PRIVATE etalon_rpc_testing etalon_env_posix)
set_property(GLOBAL APPEND PROPERTY ETALON_MICRO hops)

get_property(micro GLOBAL PROPERTY ETALON_MICRO)
add_custom_target(micro_benchmarks DEPENDS ${micro})
