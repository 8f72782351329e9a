etalon_library(
  NAME env
  SOURCES disk.cc
  HEADERS clock.h disk.h env.h executor.h transport.h
  DEPS common)

add_subdirectory(posix)
add_subdirectory(sim)
