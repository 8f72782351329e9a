include(RaftGlue.cmake)

etalon_library(
  NAME consensus
  SOURCES consensus.cc lease.cc
  HEADERS consensus.h lease.h types.h
  DEPS common
  LIBS etalon_raft_glue
  TESTS consensus_test.cc lease_test.cc)

etalon_library(
  NAME replica
  SOURCES append_batches.cc base.cc commit_notices.cc log_handoff.cc log_retention.cc message_sender.cc payload.cc read_queue.cc replica.cc
          replica_snapshots.cc snapshot_stream.cc
  HEADERS append_batches.h apply_queue.h base.h commit_notices.h handover.h log_handoff.h log_retention.h message_sender.h payload.h read_queue.h replica.h
          snapshot_stream.h
  DEPS common env proto consensus log
  TESTS read_queue_test.cc replica_chaos_test.cc replica_lease_test.cc replica_log_test.cc testing/replica_sim.cc replica_test.cc
        append_batches_test.cc commit_notices_test.cc replica_catch_up_test.cc replica_damage_test.cc snapshot_stream_test.cc
  TEST_DEPS sim_world)
