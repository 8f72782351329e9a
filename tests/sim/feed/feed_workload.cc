#include "sim/feed/feed_workload.h"

#include <fmt/format.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

namespace etalon::sim {

FeedWorkload::FeedWorkload(Collection& collection, const FeedOptions& options)
    : collection_(collection), writes_(collection, options.writes) {
  Random random = collection.world().random().Fork();
  AddReader({.name = "all keys", .mirrors = true});
  for (int i = 0; i < options.restarting_watchers; ++i) {
    AddReader({.name = fmt::format("all keys ({})", i), .restarts = true});
  }
  api::v1::WatchRequest some;
  if (random.Chance(2, 3)) {
    some.add_spaces(random.Chance(1, 2) ? LinkedWrites::kFirstSpace : options.writes.second_space);
  }
  some.set_parts(static_cast<std::uint32_t>(1 + random.Below(3)));
  some.set_part(static_cast<std::uint32_t>(random.Below(some.parts())));
  AddReader({.name = "a selection", .selection = some, .mirrors = random.Chance(1, 2)});
  for (int i = 0; i < options.key_watchers; ++i) {
    const std::size_t key = random.Below(writes_.keys().size());
    api::v1::WatchRequest one;
    one.mutable_sharding_key()->set_raw(writes_.keys()[key].sharding_key);
    AddReader({.name = fmt::format("key {}", key),
               .selection = one,
               .mirrors = random.Chance(1, 3),
               .restarts = i % 3 == 1});
  }
  for (std::uint32_t part = 0; part < 2 && !options.consumer.empty(); ++part) {
    api::v1::WatchRequest half;
    half.set_consumer(options.consumer);
    half.set_parts(2);
    half.set_part(part);
    AddReader({.name = fmt::format("part {}", part), .selection = half, .mirrors = true});
  }
}

void FeedWorkload::AddReader(FeedReader::Options options) {
  readers_.emplace_back(collection_, writes_, losses_, counts_, std::move(options));
}

void FeedWorkload::Start() {
  writes_.Start();
  SetMode(FeedReader::Mode::kErratic);
  if (!std::exchange(polling_, true)) Poll();
}

void FeedWorkload::Stop() {
  writes_.Stop();
  SetMode(FeedReader::Mode::kSteady);
}

void FeedWorkload::SetMode(FeedReader::Mode mode) {
  for (FeedReader& reader : readers_) reader.SetMode(mode);
}

void FeedWorkload::ExpectRollback() {
  losses_.SetRewritten(true);
  DropMirrors();
}

void FeedWorkload::DropMirrors() {
  for (FeedReader& reader : readers_) reader.DropMirror();
}

void FeedWorkload::Poll() {
  losses_.Observe();
  acknowledged_ = writes_.acknowledged();
  CollectFailures();
  if (polling_) collection_.world().After(std::chrono::milliseconds(20), [this] { Poll(); });
}

void FeedWorkload::CollectFailures() {
  for (const FeedReader& reader : readers_) {
    if (failures().empty() && !reader.failure().empty()) Fail(reader.failure());
  }
}

std::string FeedWorkload::Compare(const ScannedRecords& records) const {
  for (const FeedReader& reader : readers_) {
    const std::string difference = reader.Compare(records);
    if (!difference.empty()) return "the watcher of " + reader.options().name + ": " + difference;
  }
  return "";
}

// Records expire and delayed writes arrive, so a scan can be outdated and is repeated.
bool FeedWorkload::CatchUp(Duration limit) {
  Stop();
  SimWorld& world = collection_.world();
  std::string difference = "a scan does not end";
  for (const SteadyTime end = world.now() + limit; world.now() < end && failures().empty();) {
    world.RunFor(std::chrono::seconds(1));
    const auto records = std::make_shared<std::optional<ScannedRecords>>();
    ScanCollection(collection_, [records](const ScannedRecords& all) { *records = all; });
    if (!world.RunUntil([&] { return records->has_value(); }, limit)) break;
    CollectFailures();
    difference = Compare(**records);
    if (difference.empty()) return failures().empty();
  }
  if (failures().empty()) Fail(difference);
  return false;
}

bool FeedWorkload::Verify(Duration limit) {
  const bool caught_up = CatchUp(limit);
  SetMode(FeedReader::Mode::kStopped);
  polling_ = false;
  return caught_up;
}

std::string FeedWorkload::Summary() const {
  return fmt::format("{} events, {} starts, {} resumes, {} expired, {} changed, {} late",
                     counts_.events, counts_.starts, counts_.resumes, counts_.expired,
                     counts_.changed, counts_.late);
}

}  // namespace etalon::sim
