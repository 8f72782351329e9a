// Writing and reading both kinds of store: batches of 1, 16 and 256 puts of 100 bytes, point reads,
// and what a leader's log of small calls makes of the store, checkpoints included.
#include <benchmark/benchmark.h>

#include <string>
#include <utility>

#include "bench/micro/stores.h"
#include "common/bytes.h"
#include "common/check.h"
#include "common/random.h"
#include "engine/store/keys.h"

namespace etalon::store {
namespace {

constexpr std::uint32_t kBucketCount = 3000;
constexpr std::uint64_t kKeys = 200'000;
constexpr std::size_t kValueBytes = 100;

std::string KeyOf(std::uint64_t number) {
  std::string name;
  PutBe64(&name, number);
  return DataKey(RoutingValue(number * 0x9E3779B97F4A7C15u), kBucketCount, SpaceId(1), name);
}

template <typename Kind>
void Put(benchmark::State& state) {
  Kind kind;
  Random random(1);
  const std::string value(kValueBytes, 'v');
  for (auto _ : state) {
    Batch batch;
    for (std::int64_t i = 0; i < state.range(0); ++i) batch.Put(KeyOf(random.Below(kKeys)), value);
    MustWrite(kind, std::move(batch));
  }
  state.SetItemsProcessed(state.iterations() * state.range(0));
}

template <typename Kind>
void Get(benchmark::State& state) {
  Kind kind;
  const std::string value(kValueBytes, 'v');
  for (std::uint64_t i = 0; i < kKeys;) {
    Batch batch;
    for (int n = 0; n < 200 && i < kKeys; ++n) batch.Put(KeyOf(i++), value);
    MustWrite(kind, std::move(batch));
  }
  Random random(2);
  for (auto _ : state) {
    const auto found = kind.store->Get(KeyOf(random.Below(kKeys)));
    ETALON_CHECK(found.ok() && found->has_value(), "every key was put");
  }
  state.SetItemsProcessed(state.iterations());
}

// Dropping a bucket of 100 records while reads go on: every range delete must be met by few of
// them.
template <typename Kind>
void DropBucket(benchmark::State& state) {
  Kind kind;
  const std::string value(kValueBytes, 'v');
  std::uint64_t bucket = 0;
  for (auto _ : state) {
    const BucketId id{0, static_cast<std::uint32_t>(bucket++ % kBucketCount)};
    Batch batch;
    for (std::uint64_t i = 0; i < 100; ++i) {
      batch.Put(DataKey(RoutingValue(id.number + kBucketCount * i), kBucketCount, SpaceId(1), "k"),
                value);
    }
    MustWrite(kind, std::move(batch));
    const KeyRange range = BucketRange(id, kBucketCount);
    Batch drop;
    drop.DeleteRange(range.begin, range.end);
    MustWrite(kind, std::move(drop));
    const auto found = kind.store->Get(range.begin);
    ETALON_CHECK(found.ok() && !found->has_value(), "it was dropped");
  }
  state.SetItemsProcessed(state.iterations());
}

// Applies 64 calls at a time. Each puts a record, all together a list of their request IDs, and an
// old list goes with it.
template <typename Kind>
void Calls(benchmark::State& state) {
  constexpr int kCalls = 64;
  constexpr std::uint64_t kRemembered = 100'000;
  constexpr std::size_t kCheckpointBytes = 32u << 20;
  Kind kind;
  Random random(3);
  const std::string value(kValueBytes, 'v');
  const auto list_key = [](std::uint64_t number) {
    std::string name = "results/";
    PutBe64(&name, number);
    return MetaKey(name);
  };
  std::uint64_t entry = 0;
  std::size_t bytes = 0;
  for (auto _ : state) {
    Batch batch;
    for (int i = 0; i < kCalls; ++i) batch.Put(KeyOf(random.Below(kKeys)), value);
    batch.Put(list_key(++entry), std::string(kCalls * 25, 'r'));
    if (entry > kRemembered / kCalls) batch.Delete(list_key(entry - kRemembered / kCalls));
    bytes += batch.bytes();
    MustWrite(kind, std::move(batch));
    if (bytes < kCheckpointBytes) continue;
    bytes = 0;
    kind.store->Checkpoint([](const Status& status) { ETALON_CHECK(status.ok(), "it fails"); });
  }
  state.SetItemsProcessed(state.iterations() * kCalls);
}

BENCHMARK(Put<Memory>)->Arg(1)->Arg(16)->Arg(256);
BENCHMARK(Put<RocksDb>)->Arg(1)->Arg(16)->Arg(256);
BENCHMARK(Get<Memory>);
BENCHMARK(Get<RocksDb>);
BENCHMARK(Calls<Memory>)->Iterations(20'000);
BENCHMARK(Calls<RocksDb>)->Iterations(20'000);
BENCHMARK(Calls<RocksDb>)->Iterations(20'000)->MeasureProcessCPUTime();  // with the other threads
BENCHMARK(DropBucket<Memory>)->Iterations(10'000);
BENCHMARK(DropBucket<RocksDb>)->Iterations(10'000);

}  // namespace
}  // namespace etalon::store
