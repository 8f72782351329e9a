etalon_library(
  NAME repair
  SOURCES fence.cc plan.cc repair.cc rules.cc survey.cc
  HEADERS cluster.h fence.h plan.h repair.h rules.h survey.h
  DEPS common placement proto wire
  LIBS fmt::fmt
  TESTS repair_test.cc)

# Its tests need a collection, and are in tests/sim/backup.
etalon_library(
  NAME refill
  SOURCES refill/bucket_loader.cc refill/refill.cc
  HEADERS refill/bucket_loader.h refill/refill.h
  DEPS backup backup_archive bucket common placement proto repair wire)
