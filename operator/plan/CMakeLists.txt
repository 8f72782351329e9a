etalon_library(
  NAME operator_plan
  SOURCES actions.cc addresses.cc conditions.cc declarations.cc forecast.cc format.cc members.cc names.cc plan.cc
          problems.cc processes.cc report.cc rolls.cc scale.cc
          shards.cc splits.cc versions.cc view.cc function_source.cc functions.cc restore.cc
  HEADERS actions.h conditions.h forecast.h format.h members.h names.h observed.h plan.h planner.h problems.h scale.h versions.h
          view.h function_source.h functions.h restore.h security_status.h
  DEPS common proto wire placement operator_manifest
  LIBS fmt::fmt
  TESTS forecast_test.cc format_test.cc names_test.cc plan_cluster_test.cc plan_processes_test.cc plan_shards_test.cc plan_test.cc
        members_test.cc versions_test.cc
        testing/fake_cluster.cc testing/fake_progress.cc testing/fake_rolls.cc testing/fixture.cc testing/situations.cc
        addresses_test.cc functions_test.cc restore_test.cc
  SLOW_TESTS *AfterEachAction*)
