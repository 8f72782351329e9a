# Many runs of scenarios, and what is made of those that fail.
etalon_library(
  NAME sim_runner
  SOURCES act_set.cc failures.cc processes.cc seeds.cc shrink.cc tally.cc
  HEADERS act_set.h failures.h processes.h seeds.h shrink.h tally.h
  DEPS common sim_world
  LIBS fmt::fmt nlohmann_json::nlohmann_json
  TESTS runner_test.cc)
