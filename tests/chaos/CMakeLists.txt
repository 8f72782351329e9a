# Real processes, broken as the simulation breaks its own. See docs/internals/testing.md.
if(NOT ETALON_GRPC)
  return()
endif()

etalon_batches(sources kill_loop faults.cc history.cc kill_loop.cc resharding.cc)
add_executable(kill-loop ${sources})
add_executable(failover failover.cc)
foreach(program kill-loop failover)
  etalon_test_code(${program} etalon_rpc_client)
  target_link_libraries(${program} PRIVATE collection_testing)
endforeach()
add_custom_target(chaos DEPENDS kill-loop failover)

add_test(NAME programs.kill_loop COMMAND kill-loop --kills 20)
add_test(NAME programs.failover COMMAND failover --times 1)
set_tests_properties(programs.kill_loop programs.failover PROPERTIES LABELS program TIMEOUT 300 RUN_SERIAL ON)
