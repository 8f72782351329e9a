etalon_library(
  NAME bench_peers
  SOURCES etcd.cc iproto.cc kvrocks.cc lines.cc peer_call.cc peer_process.cc redis.cc resp.cc resp_channel.cc vshard.cc
  HEADERS iproto.h lines.h peer_call.h peer_process.h peers.h resp.h resp_channel.h
  DEPS bench_load common operator_local proto
  LIBS nlohmann_json::nlohmann_json fmt::fmt
  TESTS peers_test.cc)
target_compile_definitions(etalon_bench_peers PRIVATE
                           ETALON_VSHARD_SCRIPT="${CMAKE_CURRENT_SOURCE_DIR}/vshard.lua")
