etalon_library(
  NAME env
  SOURCES disk.cc
  HEADERS clock.h disk.h env.h executor.h read_pool.h transport.h
  DEPS common)

add_subdirectory(posix)
add_subdirectory(sim)
