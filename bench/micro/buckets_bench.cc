// What a shard's buckets cost besides their records: memory, forming and loading, and the look at
// each call's bucket.
#include <benchmark/benchmark.h>
#include <malloc.h>

#include <memory>

#include "common/check.h"
#include "common/random.h"
#include "engine/bucket/state_machine.h"
#include "engine/bucket/testing/map_store.h"
#include "engine/bucket/testing/nobody.h"

namespace etalon::bucket {
namespace {

v1::FormRequest Form(std::uint32_t buckets) {
  v1::FormRequest request;
  request.set_collection(1);
  request.set_shard(1);
  v1::Topology& topology = *request.mutable_topology();
  topology.set_version(1);
  topology.set_collection(1);
  topology.set_bucket_count(buckets);
  v1::ShardInfo& shard = *topology.add_shards();
  shard.set_uid(1);
  shard.set_name("shard-0");
  v1::MemberInfo& member = *request.add_members();
  member.set_member(1);
  member.set_name("shard-0-0");
  request.add_ranges()->set_last(buckets - 1);
  return request;
}

// A new shard in a store, and loaded from it.
struct Shard {
  explicit Shard(std::int64_t buckets) {
    auto formed = StateMachine::FormState(Form(static_cast<std::uint32_t>(buckets)));
    ETALON_CHECK(formed.ok() && store.Write(std::move(*formed)).ok(), "the shard is formed");
    Load();
  }
  void Load() {
    machine.reset();
    const std::size_t before = mallinfo2().uordblks;
    auto loaded = StateMachine::Load(store, nobody);
    ETALON_CHECK(loaded.ok(), loaded.status().message());
    machine = std::move(*loaded);
    bytes = mallinfo2().uordblks - before;
  }

  testing::MapStore store;
  testing::Nobody nobody;
  std::unique_ptr<StateMachine> machine;
  std::size_t bytes = 0;  // that the loaded state takes
};

void BM_FormShard(benchmark::State& state) {
  const v1::FormRequest request = Form(static_cast<std::uint32_t>(state.range(0)));
  for (auto _ : state) {
    auto formed = StateMachine::FormState(request);
    ETALON_CHECK(formed.ok(), formed.status().message());
    state.counters["records"] = static_cast<double>(formed->ops().size());
  }
}
BENCHMARK(BM_FormShard)->Arg(3000)->Arg(300'000)->Unit(benchmark::kMillisecond);

void BM_LoadShard(benchmark::State& state) {
  Shard shard(state.range(0));
  for (auto _ : state) shard.Load();
  state.counters["bytes_per_bucket"] =
      static_cast<double>(shard.bytes) / static_cast<double>(state.range(0));
}
BENCHMARK(BM_LoadShard)->Arg(3000)->Arg(300'000)->Unit(benchmark::kMillisecond);

void BM_CheckWrite(benchmark::State& state) {
  const Shard shard(state.range(0));
  Random random(1);
  for (auto _ : state) {
    benchmark::DoNotOptimize(shard.machine->CheckWrite(RoutingValue(random.Next()), Epoch(1)));
  }
}
BENCHMARK(BM_CheckWrite)->Arg(3000)->Arg(300'000);

}  // namespace
}  // namespace etalon::bucket
