// The state machine applies a group: log entries of 64 puts of 100 bytes each, over both stores.
#include <benchmark/benchmark.h>

#include <string>
#include <vector>

#include "bench/micro/stores.h"
#include "common/random.h"
#include "engine/bucket/state_machine.h"
#include "engine/bucket/testing/nobody.h"

namespace etalon::bucket {
namespace {

constexpr std::uint32_t kBucketCount = 3000;
constexpr int kCallsPerEntry = 64;

// One shard of one replica, which has all buckets.
v1::FormRequest Form() {
  v1::FormRequest request;
  request.set_collection(1);
  request.set_shard(1);
  v1::Topology& topology = *request.mutable_topology();
  topology.set_version(1);
  topology.set_collection(1);
  topology.set_bucket_count(kBucketCount);
  topology.set_complete(true);
  v1::ShardInfo& shard = *topology.add_shards();
  shard.set_uid(1);
  shard.set_name("shard-0");
  v1::Space& space = *topology.add_spaces();
  space.set_name("load");
  space.set_number(1);
  v1::MemberInfo& member = *request.add_members();
  member.set_member(1);
  member.set_name("shard-0-0");
  request.add_ranges()->set_last(kBucketCount - 1);
  return request;
}

std::string Entry(Random& random, std::uint64_t* sequence, bool request_ids) {
  v1::PutArgs args;
  args.set_space("load");
  args.set_key("r");
  args.set_value(std::string(100, 'v'));
  v1::LogEntry entry;
  entry.set_version(kStateVersion);
  entry.set_log_time_millis(1'000'000 + *sequence);
  for (int i = 0; i < kCallsPerEntry; ++i) {
    v1::Call call;
    call.set_id(++*sequence);
    call.set_routing_value(random.Next());
    call.set_function("put");
    args.SerializeToString(call.mutable_args());
    if (request_ids) {
      call.mutable_request()->set_client(1);
      call.mutable_request()->set_sequence(*sequence);
    }
    call.SerializeToString(entry.add_calls());
  }
  return entry.SerializeAsString();
}

// Arguments: entries in a group, whether calls have request IDs.
template <typename Kind>
void Apply(benchmark::State& state) {
  Kind kind;
  auto formed = StateMachine::FormState(Form());
  ETALON_CHECK(formed.ok(), formed.status().message());
  store::MustWrite(kind, std::move(*formed));
  testing::Nobody nobody;
  auto loaded = StateMachine::Load(*kind.store, nobody);
  ETALON_CHECK(loaded.ok(), loaded.status().message());
  StateMachine& machine = **loaded;
  Random random(1);
  std::uint64_t sequence = 0;
  for (auto _ : state) {
    state.PauseTiming();
    std::vector<std::string> bytes;
    for (std::int64_t i = 0; i < state.range(0); ++i) {
      bytes.push_back(Entry(random, &sequence, state.range(1) != 0));
    }
    std::vector<consensus::Entry> entries;
    LogIndex index = machine.applied_index();
    for (const std::string& data : bytes) {
      index = index.Next();
      entries.push_back({index, Term(1), consensus::EntryKind::kCommands, data});
    }
    state.ResumeTiming();
    auto outcomes = machine.Apply(entries, nullptr);
    while (outcomes.status().reason() == Reason::kOverloaded) {
      std::this_thread::yield();
      kind.executor.RunAll();
      outcomes = machine.Apply(entries, nullptr);
    }
    ETALON_CHECK(outcomes.ok(), outcomes.status().message());
    ETALON_CHECK(outcomes->front().calls.front().status.ok(), "a put has no reason to fail");
  }
  state.SetItemsProcessed(state.iterations() * state.range(0) * kCallsPerEntry);
}

BENCHMARK(Apply<store::Memory>)->Args({1, 0})->Args({8, 0})->Args({8, 1});
BENCHMARK(Apply<store::RocksDb>)->Args({1, 0})->Args({8, 0})->Args({8, 1});

}  // namespace
}  // namespace etalon::bucket
