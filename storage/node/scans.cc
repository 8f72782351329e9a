#include "storage/node/scans.h"

#include <algorithm>
#include <utility>

#include "common/bytes.h"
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
std::string Cursor(std::uint64_t id, std::string_view next) {
  std::string cursor;
  PutBe64(&cursor, id);
  cursor += next;
  return cursor;
}

// The bounds of a scan of one routing value, without the record prefix.
store::KeyRange SuffixesOf(SpaceId space, const v1::ScanArgs& args) {
  if (!space) {
    return {store::RecordKey("", SpaceId(1), ""), store::RecordKey("", store::kRequestSpace, "")};
  }
  return {store::RecordKey("", space, args.start()),
          args.end().empty() ? PrefixEnd(store::RecordKey("", space, ""))
                             : store::RecordKey("", space, args.end())};
}

}  // namespace

Result<v1::ScanResult> Scans::Page(RoutingValue v, std::optional<std::string_view> sharding_key,
                                   std::uint8_t level, const v1::ScanArgs& args,
                                   const bucket::StateMachine& state, const store::Store& store,
                                   SteadyTime now) {
  const std::uint32_t limit = args.limit() == 0 ? kDefaultLimit : args.limit();
  if (!args.cursor().empty() && !args.has_position()) {
    std::string_view from = args.cursor();
    std::uint64_t id = 0;
    if (!GetBe64(&from, &id) || from.empty()) {
      return InvalidArgument("the cursor was not returned by a scan");
    }
    auto it = open_.find(id);
    if (it == open_.end() || it->second.value != v ||
        (!it->second.whole_bucket && sharding_key && it->second.sharding_key &&
         it->second.sharding_key != sharding_key))
      return Restarted("its cursor is unknown or has expired");
    ETALON_ASSIGN_OR_RETURN(ScanPageReader::Page page, Read(it->second, from, limit, state));
    if (page.next.empty()) {
      open_.erase(it);
    } else {
      it->second.expires = now + kLease;
      page.result.set_cursor(Cursor(id, page.next));
    }
    return std::move(page.result);
  }

  Scan scan;
  const bool bounded = !args.start().empty() || !args.end().empty();
  if (!args.space().empty()) {
    ETALON_ASSIGN_OR_RETURN(scan.space, state.FindSpace(args.space()));
  } else if (bounded) {
    return InvalidArgument("a scan from or to a key needs a space");
  }
  scan.snapshot = store.NewSnapshot();
  if (args.has_position()) {
    if (bounded || !args.cursor().empty()) {
      return InvalidArgument("a resumable scan takes no start, end or cursor");
    }
    return ScanPageReader(state, *scan.snapshot, limit)
        .ReadResumable(v, args.position(), scan.space);
  }
  scan.bucket = state.BucketAt(v);
  scan.value = v;
  scan.whole_bucket = args.whole_bucket();
  if (scan.whole_bucket) {
    if (bounded) return InvalidArgument("a scan of the whole bucket cannot start or end at a key");
    scan.range = store::BucketRange(placement::BucketOf(v, state.bucket_count(), level),
                                    state.bucket_count());
  } else {
    scan.sharding_key = sharding_key;
    ETALON_ASSIGN_OR_RETURN(scan.prefixes, state.RecordPrefixes(v, sharding_key));
    scan.range = SuffixesOf(scan.space, args);
  }
  scan.expires = now + kLease;
  ETALON_ASSIGN_OR_RETURN(ScanPageReader::Page page, Read(scan, "", limit, state));
  if (!page.next.empty()) {
    if (open_.size() >= kMaxOpen)
      return ResourceExhausted("too many open scans on this replica: finish some first");
    std::uint64_t id = random_.NextId();
    while (open_.contains(id)) id = random_.NextId();
    page.result.set_cursor(Cursor(id, page.next));
    open_.emplace(id, std::move(scan));
  }
  return std::move(page.result);
}

Result<ScanPageReader::Page> Scans::Read(const Scan& scan, std::string_view from,
                                         std::uint32_t limit, const bucket::StateMachine& state) {
  const ScanPageReader reader(state, *scan.snapshot, limit);
  if (!scan.whole_bucket) return reader.ReadMerged(scan.prefixes, scan.range, from);
  if (from.empty()) from = scan.range.begin;
  if (!scan.range.Contains(from)) {
    return InvalidArgument("the cursor was not returned by this scan");
  }
  return reader.ReadRange(from, scan.range.end, scan.space);
}

void Scans::OnBucketGone(std::uint32_t bucket) {
  std::erase_if(open_, [&](const auto& entry) { return entry.second.bucket == bucket; });
}

void Scans::Expire(SteadyTime now) {
  std::erase_if(open_, [&](const auto& entry) { return entry.second.expires <= now; });
}

std::uint32_t Scans::RefsOf(std::uint32_t bucket) const {
  return static_cast<std::uint32_t>(
      std::count_if(open_.begin(), open_.end(),
                    [&](const auto& entry) { return entry.second.bucket == bucket; }));
}

}  // namespace etalon::storage
