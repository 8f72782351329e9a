etalon_library(
  NAME transfer
  SOURCES chunks.cc comparison.cc copier.cc deleted_ranges.cc io.cc move_meter.cc move_pace.cc peers.cc rate.cc resolve.cc source.cc source_drive.cc source_split.cc
          stream.cc table_outbox.cc table_recorder.cc target.cc target_drive.cc driver.cc
  HEADERS chunks.h comparison.h copier.h deleted_ranges.h throttle.h io.h peers.h rate.h resolve.h source.h source_state.h stream.h table_outbox.h table_recorder.h target.h
          target_state.h move_meter.h move_pace.h driver.h stepping.h
  DEPS bucket common env placement proto store wire
  TESTS chaos_test.cc chunks_test.cc freeze_test.cc range_deletes_test.cc rate_test.cc recipes_test.cc resolve_test.cc
        resume_test.cc rollback_test.cc source_test.cc split_test.cc steps_test.cc table_outbox_test.cc
        target_test.cc testing/cluster.cc driver_test.cc move_meter_test.cc move_pace_test.cc
  TEST_DEPS sim_world)
