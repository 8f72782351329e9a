# Test-only: nothing in a program links it.
add_subdirectory(kube)

# A collection, whoever keeps it: its clients, and what must hold.
etalon_library(
  NAME sim_collection
  SOURCES checkers/copy_watch.cc checkers/invariants.cc checkers/table_checks.cc checkers/log_reader.cc checkers/log_watch.cc
          checkers/ownership_watch.cc checkers/register_history.cc client_node.cc collection.cc
          scenarios/run.cc stores.cc workloads/accounts.cc workloads/chains.cc workloads/keys.cc workloads/ledgers.cc workloads/maps.cc
          retry_rules.cc workloads/payments.cc workloads/registers.cc workloads/stamps.cc workloads/steps.cc workloads/table.cc
          checkers/expected_records.cc workloads/logins.cc workloads/sessions.cc
          feed/feed_reader.cc feed/feed_workload.cc feed/linked_writes.cc feed/lost_history.cc feed/mirror.cc feed/paged_client.cc
  HEADERS checkers/copy_watch.h checkers/invariants.h checkers/table_checks.h checkers/log_reader.h checkers/log_watch.h
          checkers/ownership_watch.h checkers/register_history.h client_node.h collection.h
          scenarios/run.h scenarios/scenario.h stores.h workloads/accounts.h workloads/answers.h workloads/chains.h
          workloads/keys.h workloads/ledgers.h workloads/maps.h retry_rules.h workloads/payments.h
          workloads/questions.h workloads/registers.h workloads/stamps.h workloads/steps.h workloads/table.h workloads/workload.h
          checkers/expected_records.h workloads/logins.h workloads/sessions.h
          feed/feed_reader.h feed/feed_workload.h feed/linked_writes.h feed/lost_history.h feed/mirror.h feed/paged_client.h
  DEPS sim_world storage_node store wire placement router_watch text)

add_subdirectory(operator)

etalon_library(
  NAME sim_cluster
  SOURCES cluster/cluster.cc cluster/requests.cc scenarios/chaos.cc scenarios/clocks.cc scenarios/leases.cc
          scenarios/maps.cc scenarios/money.cc scenarios/moves.cc scenarios/property.cc scenarios/rare_paths.cc
          scenarios/rebalance.cc scenarios/recover.cc scenarios/repairs.cc scenarios/retire.cc scenarios/scenarios.cc scenarios/split.cc scenarios/traffic.cc scenarios/transfer.cc
          scenarios/expiry.cc scenarios/jumps.cc scenarios/logins.cc scenarios/functions.cc scenarios/outage.cc scenarios/outage_admin.cc scenarios/splitting.cc scenarios/rollback.cc
          scenarios/damage.cc scenarios/disk_damage.cc scenarios/repair_watch.cc scenarios/nodes.cc scenarios/growth_watch.cc scenarios/replacement_watch.cc
          scenarios/verification_watch.cc scenarios/drop.cc scenarios/feed.cc
          scenarios/copy.cc scenarios/tables.cc scenarios/upgrade.cc scenarios/whole.cc scenarios/whole_faults.cc scenarios/whole_neighbours.cc scenarios/whole_user.cc
          backup/backup_scenario.cc backup/program.cc backup/restore_scenario.cc backup/lost_shard.cc backup/refill_scenario.cc
          backup/fiber.cc scenarios/cluster_steps.cc archive/archive_audit.cc archive/archive_programs.cc archive/archive_scenario.cc
          archive/past_states.cc archive/rough_store.cc
  HEADERS cluster/cluster.h scenarios/chaos.h scenarios/disk_damage.h scenarios/repair_watch.h scenarios/growth_watch.h scenarios/replacement_watch.h
          scenarios/verification_watch.h
          scenarios/moves.h scenarios/pace.h scenarios/rare_paths.h scenarios/repairs.h
          scenarios/outage_admin.h scenarios/splitting.h scenarios/whole_faults.h scenarios/whole_neighbours.h scenarios/whole_user.h backup/program.h backup/lost_shard.h
          backup/fiber.h scenarios/cluster_steps.h archive/archive_audit.h archive/archive_programs.h archive/past_states.h archive/rough_store.h
  DEPS backup_archive backup_rebuild backup_testing refill repair sim_collection sim_operator sim_world storage_node router store wire placement
  TESTS cluster/alerts_test.cc cluster/checkers_test.cc cluster/checkpoint_test.cc cluster/cold_reads_test.cc cluster/form_test.cc
        cluster/damage_test.cc cluster/expiry_test.cc cluster/formats_test.cc cluster/full_disk_test.cc
        cluster/info_test.cc cluster/map_levels_test.cc cluster/public_faults_test.cc cluster/questions_test.cc
        cluster/scans_test.cc cluster/slots_test.cc cluster/slow_store_test.cc cluster/split_contract_test.cc
        cluster/background_work_test.cc cluster/move_limits_test.cc cluster/rebuild_test.cc cluster/rollback_test.cc cluster/tables_test.cc cluster/timeouts_test.cc
        cluster/catch_up_fixture.h cluster/file_snapshots_test.cc cluster/log_space_test.cc
        cluster/log_damage_test.cc cluster/members_test.cc cluster/purge_test.cc backup/backup_test.cc
        backup/backup_world.h backup/routers.h backup/damaged_collection_test.cc backup/refill_test.cc
        backup/backup_ttl_test.cc backup/backup_drop_test.cc
  SLOW_TESTS Each/RestartAtPhase*)

add_subdirectory(runner)
etalon_program(NAME etalon-sim SOURCES main.cc DEPS sim_cluster sim_runner)
if(ETALON_WITH_MUTANTS)
  add_subdirectory(mutants)
endif()
if(ETALON_SANITIZE)
  add_test(NAME sim.seeds COMMAND etalon-sim --seeds 10)
  set_tests_properties(sim.seeds PROPERTIES LABELS sim TIMEOUT 1800 COST 1000)
else()
  # Each of these seeds aims at another situation of the scenario.
  add_test(NAME sim.transfer COMMAND etalon-sim --jobs 1 --twice-every 10 --scenario transfer --seeds 48)
  # With four seeds for each of their situations, these two tests also check that all situations are reached.
  add_test(NAME sim.transfer.all COMMAND etalon-sim --jobs 1 --twice-every 10 --scenario transfer --seeds 192)
  add_test(NAME sim.split COMMAND etalon-sim --jobs 1 --twice-every 10 --scenario split --seeds 40)
  add_test(NAME sim.scenarios COMMAND etalon-sim --jobs 1 --twice-every 10 --seeds 50 --first-seed 200
           --fixed-seeds ${CMAKE_CURRENT_SOURCE_DIR}/seeds.txt)
  # CI runs these at a low priority beside other work, so their wall time says nothing.
  set_tests_properties(sim.transfer sim.transfer.all sim.split sim.scenarios PROPERTIES LABELS sim TIMEOUT 0)
endif()
