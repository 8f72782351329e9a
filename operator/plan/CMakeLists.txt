find_package(absl REQUIRED)

etalon_library(
  NAME operator_plan
  SOURCES actions.cc addresses.cc conditions.cc facts.cc forecast.cc format.cc forms.cc function_source.cc functions.cc
          leaders.cc members.cc membership.cc names.cc plan.cc preconditions.cc problems.cc processes.cc removal.cc
          report.cc restore.cc rolls.cc routers.cc scale.cc settings.cc splits.cc steps.cc topology.cc versions.cc
          view.cc adoption.cc quorum.cc history.cc lost_shards.cc readiness.cc etalonctl_version.cc restore_damage.cc
          spaces.cc balance.cc flaws.cc rebuilds.cc repairs.cc lost_replicas.cc leader_balance.cc spread.cc
          volume_growth.cc move_speed.cc space_drops.cc changes.cc archive.cc
  HEADERS actions.h addresses.h conditions.h facts.h forecast.h format.h forms.h function_source.h functions.h leaders.h
          members.h membership.h names.h observed.h plan.h preconditions.h problems.h processes.h removal.h report.h
          restore.h rolls.h routers.h scale.h security_status.h settings.h splits.h steps.h topology.h versions.h view.h
          adoption.h quorum.h history.h lost_shards.h readiness.h etalonctl_version.h restore_damage.h spaces.h balance.h
          flaws.h rebuilds.h repairs.h lost_replicas.h leader_balance.h spread.h volume_growth.h move_speed.h space_drops.h changes.h
          archive.h
  DEPS common proto wire placement text operator_manifest
  LIBS absl::time fmt::fmt nlohmann_json::nlohmann_json
  TESTS forecast_test.cc format_test.cc names_test.cc plan_cluster_test.cc plan_processes_test.cc plan_shards_test.cc plan_test.cc
        members_test.cc quorum_test.cc lost_shards_test.cc readiness_test.cc versions_test.cc
        testing/fake_cluster.cc testing/fake_progress.cc testing/fake_rolls.cc testing/fixture.cc testing/situations.cc
        addresses_test.cc functions_test.cc restore_test.cc spaces_test.cc space_drops_test.cc balance_test.cc repairs_test.cc rolls_test.cc
        leader_balance_test.cc lost_replicas_test.cc volume_growth_test.cc move_speed_test.cc changes_test.cc archive_test.cc
  SLOW_TESTS *AfterEachAction*)
