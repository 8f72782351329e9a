# The real outside world. Threads are started here and nowhere below.
etalon_library(
  NAME env_posix THREADS
  SOURCES clock.cc deployment.cc disk.cc errno_status.cc limits.cc logger.cc loop_executor.cc os.cc private_directory.cc read_pool.cc
  HEADERS clock.h deployment.h disk.h errno_status.h fd.h limits.h logger.h loop_executor.h
          no_disk.h os.h private_directory.h read_pool.h thread_priority.h
  DEPS common env
  LIBS fmt::fmt
  TESTS disk_contract_test.cc disk_test.cc executor_contract_test.cc logger_test.cc loop_executor_test.cc os_test.cc
        limits_test.cc read_pool_test.cc
  TEST_DEPS sim_world)

etalon_library(
  NAME child_process THREADS
  SOURCES child_process.cc
  HEADERS child_process.h
  DEPS common env_posix
  TESTS child_process_test.cc)
