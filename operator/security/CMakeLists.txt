etalon_library(
  NAME operator_security
  SOURCES drafts.cc leaf_cache.cc process_dialer.cc reconcile.cc record.cc secret_cache.cc secure_condition.cc
          security_keeper.cc spread.cc supplied.cc trust_steps.cc user_steps.cc
  HEADERS drafts.h facts.h job_batch.h leaf_cache.h process_dialer.h reconcile.h record.h secret_cache.h secret_names.h
          secret_store.h secure_condition.h security_keeper.h security_port.h spread.h supplied.h trust_steps.h user_steps.h
  DEPS common env operator_node operator_plan proto security security_messages
  LIBS fmt::fmt nlohmann_json::nlohmann_json
  TESTS record_test.cc security_keeper_test.cc testing/fake_fleet.cc
  TEST_DEPS security_testing sim_world)
target_compile_definitions(operator_security_test PRIVATE ETALON_FIXTURES="${PROJECT_SOURCE_DIR}/tests/fixtures")
