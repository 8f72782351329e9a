find_package(absl REQUIRED)
find_package(yaml-cpp REQUIRED)

etalon_library(
  NAME operator_kubernetes
  SOURCES candidate.cc carry.cc children.cc cluster.cc controller.cc desired_objects.cc event_reader.cc identity.cc inventory.cc
          observe.cc pod_diagnosis.cc records.cc repair.cc replica_starter.cc retention.cc status.cc
          throttled_reads.cc volumes.cc function_watch.cc kube_secret_store.cc secret_refresher.cc
          collection_security.cc backup_controller.cc backup_plan.cc backup_schedule.cc job_reader.cc run_jobs.cc
          backup_history.cc saved_status.cc node_filter.cc process_reader.cc grown_size.cc operator_claim.cc ctl_workloads.cc
  HEADERS candidate.h children.h cluster.h controller.h desired_objects.h event_reader.h findings.h identity.h inventory.h platform.h
          pod_diagnosis.h records.h repair.h replica_starter.h retention.h status.h throttled_reads.h volumes.h function_watch.h
          kube_secret_store.h secret_refresher.h collection_security.h backup_controller.h backup_plan.h backup_schedule.h job_reader.h
          run_jobs.h backup_history.h saved_status.h node_filter.h process_reader.h grown_size.h operator_claim.h ctl_workloads.h
  DEPS common env kube_api kube_informer kube_lease kube_objects operator_manifest operator_metrics operator_node operator_plan
       operator_resources operator_security proto wire
  LIBS absl::strings nlohmann_json::nlohmann_json fmt::fmt yaml-cpp
  TESTS backup_history_test.cc backup_plan_test.cc kube_secret_store_test.cc node_filter_test.cc status_test.cc
  TEST_DEPS kube_testing sim_world)
