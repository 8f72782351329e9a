etalon_library(
  NAME operator_node
  SOURCES call_window.cc carry.cc function_calls.cc node.cc pending_actions.cc responses.cc
  HEADERS admin_port.h call_window.h node.h options.h platform.h pending_actions.h requests.h responses.h security_driver.h
  DEPS common env proto wire operator_plan
  TESTS call_window_test.cc node_test.cc pending_actions_test.cc responses_test.cc
        ../plan/testing/fake_cluster.cc ../plan/testing/fake_progress.cc ../plan/testing/fake_rolls.cc)
