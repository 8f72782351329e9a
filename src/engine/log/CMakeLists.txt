etalon_library(
  NAME log
  SOURCES directory.cc extent_read.cc format.cc log.cc recovery.cc replay.cc segment_read.cc verifier.cc writer.cc
  HEADERS directory.h extent_read.h format.h log.h recovery.h replay.h segment_read.h verifier.h writer.h
  DEPS common env
  TESTS corruption_test.cc crash_test.cc format_test.cc healing_test.cc log_test.cc long_log_test.cc posix_test.cc space_test.cc
  TEST_DEPS env_posix sim_world)
