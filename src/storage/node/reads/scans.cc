#include "storage/node/reads/scans.h"

#include <algorithm>
#include <utility>

#include "common/bytes.h"
#include "engine/bucket/key_ranges.h"
#include "engine/store/keys.h"
#include "placement/modulus.h"

namespace etalon::storage {

namespace {

Status Restarted(std::string_view why) {
  return Aborted(Reason::kScanRestarted,
                 "the scan of this bucket must restart: " + std::string(why));
}

// Which scan, and where its next page begins: so that a page that is asked for again, because its
// answer was lost or the question came twice, is the same page.
//
// A stateless cursor has the ID 0, which version 0.1.0 answers with SCAN_RESTARTED. Its `next`
// starts with one byte, the level of the bucket when the scan began.
std::string Cursor(std::uint64_t id, std::string_view next) {
  std::string cursor;
  PutBe64(&cursor, id);
  cursor += next;
  return cursor;
}

// The bounds of a scan of one routing value, without the record prefix.
store::KeyRange SuffixesOf(SpaceId space, const v1::ScanArgs& args) {
  if (!space) return bucket::AllSuffixes();
  return {store::RecordKey("", space, args.start()),
          args.end().empty() ? PrefixEnd(store::RecordKey("", space, ""))
                             : store::RecordKey("", space, args.end())};
}

bool IsScanOf(const Scans::Scan& scan, const v1::Call& call, const bucket::StateMachine& state) {
  const std::optional<std::string_view> key = state.ShardingKeyOf(call);
  return scan.value.value() == call.routing_value() &&
         (!key || !scan.sharding_key || *scan.sharding_key == *key);
}

// Routers authorize each page by the space that it names, so a cursor must not lead to another.
// A page without a space needs a grant on all of them.
bool IsInSpaceOf(const Scans::Scan& scan, const v1::ScanArgs& args,
                 const bucket::StateMachine& state) {
  if (args.space().empty()) return true;
  const Result<SpaceId> space = state.FindSpace(args.space());
  return space.ok() && *space == scan.space;
}

// The caller has checked the bucket of `value`. A shard keeps records of buckets that it does not
// serve, so the page must end before the first of those. A page has one expiry filter, so it also
// ends where the settled time changes, as at a frozen bucket.
ScanSpan SpanOfPage(RoutingValue value, std::uint64_t end_place, const bucket::StateMachine& state,
                    const Scans::FilterOf& filter_of) {
  const auto settled = [&](RoutingValue of) {
    return filter_of ? filter_of(of).settled : UnixTime();
  };
  const UnixTime time = settled(value);
  const std::uint32_t count = state.bucket_count();
  const std::uint64_t scan_end = std::min(end_place, std::uint64_t{count} << 32U);
  const std::uint64_t width = (std::uint64_t{1} << 32U) >> state.level();
  std::uint64_t end = (store::PlaceOf(value, count) / width + 1) * width;
  for (std::uint32_t buckets = 1; end < scan_end && buckets < Scans::kMaxPageBuckets; ++buckets) {
    // This runs for every empty bucket too, so it avoids building a key where it can.
    value = static_cast<std::uint32_t>(end) == 0
                ? RoutingValue(end >> 32U)
                : store::RoutingValueOf(store::PlacePrefix(end), count).value();
    if (!state.CheckRead(value, Epoch()).ok()) break;
    if (state.ttl_spaces() != nullptr && settled(value) != time) break;
    end += width;
  }
  return {store::PlacePrefix(std::min(end, scan_end)), store::PlacePrefix(scan_end)};
}

}  // namespace

std::uint64_t Scans::Scan::KeyBytes() const {
  return (sharding_key ? sharding_key->size() : 0) + range.begin.size() + range.end.size();
}

Result<ScanPageReader::Page> Scans::Read::Run(store::ReadMode mode) const {
  ETALON_ASSIGN_OR_RETURN(ScanPageReader::Page page, ReadRecords(mode));
  // Later pages cannot wait for the log, because their snapshot would not show what it brings. So
  // a snapshot is kept only if its time is settled.
  const bucket::ExpiryFilter& expiry = scan->scope.expiry;
  if (paging == Paging::kSnapshot && !page.next.empty() && expiry.settled < expiry.current) {
    return bucket::ExpiryUnsettled();
  }
  return page;
}

Result<ScanPageReader::Page> Scans::Read::ReadRecords(store::ReadMode mode) const {
  const bucket::StoreView view(*scan->snapshot, mode);
  const ScanPageReader reader(*schema, view, limit, scan->scope.expiry);
  if (paging == Paging::kResumable) {
    ETALON_ASSIGN_OR_RETURN(v1::ScanResult result,
                            reader.ReadResumable(scan->bucket, from, scan->space, span));
    if (origin) *result.mutable_origin() = *origin;
    return ScanPageReader::Page{std::move(result), {}};
  }
  if (!scan->whole_bucket) {
    ETALON_ASSIGN_OR_RETURN(
        const std::vector<std::string> prefixes,
        bucket::Records(scan->scope, view).PrefixesOf(scan->value, scan->sharding_key));
    return reader.ReadMerged(prefixes, scan->range, from);
  }
  const std::string& begin = from.empty() ? scan->range.begin : from;
  if (!scan->range.Contains(begin)) {
    return InvalidArgument("the cursor was not returned by this scan");
  }
  return paging == Paging::kStateless ? reader.ReadByValue(begin, scan->range.end, scan->space)
                                      : reader.ReadRange(begin, scan->range.end, scan->space);
}

bool Scans::NeedsSnapshot(const v1::ScanArgs& args) {
  std::string_view cursor = args.cursor();
  std::uint64_t id = 0;
  return !args.has_position() && GetBe64(&cursor, &id) && id != 0;
}

Result<Scans::Read> Scans::Plan(const v1::Call& call, const v1::ScanArgs& args,
                                const bucket::StateMachine& state, const store::Store& store,
                                const FilterOf& filter_of) {
  if (!schema_ || schema_->version != state.topology().version() ||
      schema_->format != state.version()) {
    schema_ = std::make_shared<const ScanSchema>(state);
  }
  Read read;
  read.schema = schema_;
  read.limit = args.limit() == 0 ? kDefaultLimit : args.limit();
  if (args.stateless()) read.paging = Read::Paging::kStateless;
  auto part_level = call.has_level() ? static_cast<std::uint8_t>(call.level()) : state.level();

  if (args.has_end_place()) {
    if (!args.has_position())
      return InvalidArgument("end_place needs a position, even an empty one");
    read.span = SpanOfPage(RoutingValue(call.routing_value()), args.end_place(), state, filter_of);
  }
  if (args.has_position()) {
    read.paging = Read::Paging::kResumable;
    read.from = args.position();
  } else if (std::string_view from = args.cursor(); !from.empty()) {
    if (!GetBe64(&from, &read.id) || from.empty()) {
      return InvalidArgument("the cursor was not returned by a scan");
    }
    if (read.id != 0) {
      const auto found = open_.find(read.id);
      if (found == open_.end() || !IsScanOf(*found->second->scan, call, state)) {
        return Restarted("its cursor is unknown, has expired or was evicted");
      }
      if (schema_->hidden_spaces.contains(found->second->scan->space)) {
        return Restarted("its space was closed");
      }
      if (!IsInSpaceOf(*found->second->scan, args, state)) {
        return InvalidArgument("the cursor was not returned by a scan of this space");
      }
      read.paging = Read::Paging::kSnapshot;
      read.scan = found->second->scan;
      read.from = from;
      return read;
    }
    part_level = static_cast<std::uint8_t>(from.front());
    read.from = from.substr(1);
    if (!args.stateless() || !placement::CheckLevel(state.bucket_count(), part_level).ok()) {
      return InvalidArgument("a stateless cursor needs the arguments of its scan's first page");
    }
    if (args.whole_bucket() && part_level < state.level()) return Restarted("the modulus doubled");
  }
  while (!leases_.empty() && store.SnapshotIndexBytes() > 2 * checkpoint_bytes_) {
    Close(leases_.begin());
  }
  ETALON_ASSIGN_OR_RETURN(Scan scan, Describe(call, args, part_level, state, store));
  if (filter_of && (!scan.space || scan.scope.expiry.HasTtl(scan.space))) {
    scan.scope.expiry = filter_of(scan.value);
  }
  read.scan = std::make_shared<const Scan>(std::move(scan));
  return read;
}

Result<Scans::Scan> Scans::Describe(const v1::Call& call, const v1::ScanArgs& args,
                                    std::uint8_t part_level, const bucket::StateMachine& state,
                                    const store::Store& store) const {
  Scan scan;
  const bool bounded = !args.start().empty() || !args.end().empty();
  if (!args.space().empty()) {
    ETALON_ASSIGN_OR_RETURN(scan.space, state.FindSpace(args.space()));
  } else if (bounded) {
    return InvalidArgument("a scan from or to a key needs a space");
  }
  if (args.has_position() && (bounded || !args.cursor().empty())) {
    return InvalidArgument("a resumable scan takes no start, end or cursor");
  }
  scan.value = RoutingValue(call.routing_value());
  scan.scope = state.ScopeOf(scan.value);
  scan.bucket = {state.level(), state.BucketAt(scan.value)};
  scan.part_level = part_level;
  scan.whole_bucket = args.whole_bucket();
  scan.of_map_run = call.has_level();
  if (scan.whole_bucket) {
    if (bounded) return InvalidArgument("a scan of the whole bucket cannot start or end at a key");
    scan.range = store::BucketRange(
        placement::BucketOf(scan.value, state.bucket_count(), part_level), state.bucket_count());
  } else {
    scan.sharding_key = state.ShardingKeyOf(call);
    scan.range = SuffixesOf(scan.space, args);
  }
  scan.snapshot = store.NewSnapshot();
  scan.generation = state.written_bytes() / std::max<std::uint64_t>(checkpoint_bytes_, 1);
  return scan;
}

v1::ScanResult Scans::Complete(const Read& read, ScanPageReader::Page page,
                               const bucket::StateMachine& state, SteadyTime now) {
  if (const auto found = open_.find(read.id); found != open_.end()) {
    if (page.next.empty()) {
      Close(found->second);
    } else {
      found->second->expires = now + kLease;
      leases_.splice(leases_.end(), leases_, found->second);
    }
  }
  if (page.next.empty()) return std::move(page.result);
  if (read.paging == Read::Paging::kStateless) {
    page.result.set_cursor(Cursor(0, static_cast<char>(read.scan->part_level) + page.next));
  } else {
    page.result.set_cursor(Cursor(read.id != 0 ? read.id : Open(read.scan, state, now), page.next));
  }
  return std::move(page.result);
}

std::uint64_t Scans::Open(const std::shared_ptr<const Scan>& scan,
                          const bucket::StateMachine& state, SteadyTime now) {
  std::uint64_t id = 0;
  while (id == 0 || open_.contains(id)) id = random_.NextId();
  // The scan may have ended while its first page was in the read pool.
  if (scan->bucket.level != state.level() || !state.CheckRead(scan->value, Epoch()).ok()) return id;
  // A map call opens a scan for every bucket, which must not displace those of other clients.
  open_[id] = leases_.insert(scan->of_map_run ? leases_.begin() : leases_.end(),
                             Lease{id, scan, now + kLease});
  ++generations_[scan->generation];
  key_bytes_ += scan->KeyBytes();
  while (open_.size() > kMaxOpen || key_bytes_ > kMaxKeyBytes ||
         generations_.size() > kMaxGenerations) {
    Close(leases_.begin());
  }
  return id;
}

Scans::Leases::iterator Scans::Close(Leases::iterator lease) {
  const Scan& scan = *lease->scan;
  if (--generations_[scan.generation] == 0) generations_.erase(scan.generation);
  key_bytes_ -= scan.KeyBytes();
  open_.erase(lease->id);
  return leases_.erase(lease);
}

template <class Predicate>
void Scans::CloseIf(Predicate predicate) {
  for (auto it = leases_.begin(); it != leases_.end();) {
    it = predicate(*it) ? Close(it) : std::next(it);
  }
}

void Scans::OnBucketGone(std::uint32_t bucket) {
  CloseIf([bucket](const Lease& lease) { return lease.scan->bucket.number == bucket; });
}

void Scans::OnRebase() {
  CloseIf([](const Lease&) { return true; });
}

void Scans::Expire(SteadyTime now) {
  CloseIf([now](const Lease& lease) { return lease.expires <= now; });
}

std::uint32_t Scans::RefsOf(std::uint32_t bucket) const {
  return static_cast<std::uint32_t>(
      std::count_if(leases_.begin(), leases_.end(),
                    [bucket](const Lease& lease) { return lease.scan->bucket.number == bucket; }));
}

}  // namespace etalon::storage
