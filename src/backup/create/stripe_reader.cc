#include "backup/create/stripe_reader.h"

#include <map>
#include <utility>
#include <vector>

#include "backup/format/places.h"
#include "engine/bucket/chunk_records.h"

namespace etalon::backup {
namespace {

// One shard's read, from its first run in the stripe to its last.
class StripeCursor {
 public:
  // An offset is the number of the stripe's buckets before a run.
  StripeCursor(const StripePages& pages, const ShardRun& first, std::uint32_t offset)
      : pages_(pages), shard_(first.shard), first_offset_(offset) {
    request_.mutable_bucket()->set_level(first.run.first.level);
    request_.mutable_bucket()->set_number(first.run.first.number);
  }

  void Include(const BucketRun& run, std::uint32_t offset) {
    const std::uint32_t position = offset - first_offset_;
    if (position > request_.more_buckets() + 1) {
      v1::BucketRange& others = *request_.add_unchecked();
      others.set_first(request_.more_buckets() + 1);
      others.set_last(position - 1);
    }
    request_.set_more_buckets(position + run.count - 1);
  }

  // Records before `places` are stale or incomplete copies of the buckets of other shards.
  Status Take(PlaceRange places, FileCutter& cutter) {
    for (;;) {
      for (; next_ < records_.size(); ++next_) {
        const std::uint64_t place = PlacesOfKey(records_[next_].key).begin;
        if (place >= places.end) return OkStatus();
        if (place >= places.begin) ETALON_RETURN_IF_ERROR(cutter.AddRecord(records_[next_]));
      }
      if (page_.last()) return OkStatus();
      ETALON_RETURN_IF_ERROR(NextPage());
    }
  }

 private:
  Status NextPage() {
    ETALON_ASSIGN_OR_RETURN(page_, pages_(shard_, request_));
    request_.set_page(request_.page() + 1);
    if (page_.more_buckets() != request_.more_buckets()) {
      return Unavailable(Reason::kWrongBucket, "a bucket has left its shard");
    }
    auto parsed = bucket::ParseChunkRecords(page_.payload());
    if (!parsed || parsed->size() != page_.records()) return DataLoss("a page has invalid records");
    records_ = *std::move(parsed);
    next_ = 0;
    return OkStatus();
  }

  const StripePages& pages_;
  const std::size_t shard_;
  const std::uint32_t first_offset_;
  v1::ReadBucketRequest request_;
  v1::ReadBucketResponse page_;
  std::vector<bucket::ChunkRecord> records_;  // They refer to the page.
  std::size_t next_ = 0;
};

}  // namespace

Status ReadStripe(const Stripe& stripe, std::uint32_t bucket_count, const StripePages& pages,
                  FileCutter& cutter) {
  std::map<std::size_t, StripeCursor> cursors;
  std::uint32_t offset = 0;
  for (const ShardRun& one : stripe) {
    cursors.try_emplace(one.shard, pages, one, offset).first->second.Include(one.run, offset);
    offset += one.run.count;
  }
  for (const ShardRun& one : stripe) {
    const PlaceRange places = PlacesOf(one.run.first, bucket_count, one.run.count);
    ETALON_RETURN_IF_ERROR(cursors.at(one.shard).Take(places, cutter));
  }
  return OkStatus();
}

}  // namespace etalon::backup
