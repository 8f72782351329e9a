etalon_library(
  NAME env
  SOURCES disk.cc
  HEADERS clock.h disk.h env.h executor.h read_pool.h task_scope.h transport.h
  DEPS common
  TESTS task_scope_test.cc)

add_subdirectory(posix)
add_subdirectory(sim)
