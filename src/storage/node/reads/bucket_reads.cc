#include "storage/node/reads/bucket_reads.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "common/crc32c.h"
#include "engine/bucket/chunk_records.h"
#include "engine/bucket/request_ids.h"

namespace etalon::storage {
namespace {

Status BucketReadEnded() {
  return Aborted(Reason::kScanRestarted, "the read of this bucket has ended. Start it again");
}

}  // namespace

struct BucketReads::Read {
  // Each page has its own iterator, because an iterator keeps replaced table files on the disk.
  Result<v1::ReadBucketResponse> NextPage(std::uint32_t bytes) {
    v1::ReadBucketResponse page = view.origin;
    const auto it =
        view.snapshot->Iterate(view.range.begin, view.range.end, store::ReadMode::kBulk);
    // Omitted records end a page too, so that it takes a bounded time. It may then be empty.
    std::size_t omitted = 0;
    for (; it->Valid() && page.payload().size() < bytes && omitted < kMaxPageBytes; it->Next()) {
      // Old builds stored the results of request IDs among the records.
      if (bucket::ParseRequestKey(it->key())) continue;
      if (store::IsInSpaces(it->key(), view.bucket_count, view.dropped_spaces)) {
        omitted += it->key().size() + it->value().size();
        continue;
      }
      const std::optional<std::string> plain =
          bucket::WithoutPeriod(view.expiry, view.bucket_count, it->key(), it->value());
      bucket::AppendChunkRecord({it->key(), plain ? *plain : it->value()}, page.mutable_payload());
      page.set_records(page.records() + 1);
    }
    ETALON_RETURN_IF_ERROR(it->status());
    if (it->Valid()) view.range.begin = it->key();
    page.set_last(!it->Valid());
    page.set_crc(Crc32c(page.payload()));
    return page;
  }

  View view;  // While a page is being read, its range belongs to the job in the pool.
  std::uint64_t next_page = 0;
  std::optional<SteadyTime> idle_since;  // Not set while a page is being read.
  Executor::TimerId expiry = 0;
};

BucketReads::~BucketReads() {
  for (const auto& [id, read] : reads_) core_.Cancel(read->expiry);
}

void BucketReads::Start(const v1::ReadBucketRequest& request, View view, Done done) {
  if (reads_.contains(request.read())) return done(BucketReadEnded());
  if (Status room = MakeRoom(view.checkpoint); !room.ok()) return done(std::move(room));
  const auto read = std::make_shared<Read>();
  read->view = std::move(view);
  read->idle_since = clock_.Now();
  reads_.emplace(request.read(), read);
  Continue(request, std::move(done));
}

void BucketReads::Continue(const v1::ReadBucketRequest& request, Done done) {
  const auto found = reads_.find(request.read());
  if (found == reads_.end() || !found->second->idle_since ||
      found->second->next_page != request.page()) {
    return done(BucketReadEnded());
  }
  const std::shared_ptr<Read> read = found->second;
  core_.Cancel(read->expiry);
  read->idle_since.reset();
  ++read->next_page;
  const std::uint32_t bytes =
      request.page_bytes() == 0 ? kMaxPageBytes : std::min(request.page_bytes(), kMaxPageBytes);
  const auto page = std::make_shared<Result<v1::ReadBucketResponse>>(BucketReadEnded());
  readers_.Run(
      ReadPriority::kBackground, [read, page, bytes] { *page = read->NextPage(bytes); },
      [this, token = tasks_.token(), id = request.read(), yields = request.yields(), page,
       done = std::move(done)]() mutable {
        if (token.canceled()) return done(BucketReadEnded());
        OnPage(id, yields, std::move(*page), std::move(done));
      });
}

void BucketReads::OnPage(std::uint64_t id, bool yields, Result<v1::ReadBucketResponse> page,
                         Done done) {
  if (!page.ok() || page->last()) {
    End(id);
  } else {
    Read& read = *reads_.at(id);
    read.idle_since = clock_.Now();
    read.expiry = core_.PostAt(*read.idle_since + kLease, [this, id] { End(id); });
  }
  // The budget allows calls less delay as it grows. A backup recurs and is less urgent than a move,
  // so its bytes count several times.
  constexpr std::uint64_t kWeight = 3;
  const SteadyTime due = budget_.Draw(page.ok() ? kWeight * page->payload().size() : 0);
  if (!yields || due <= clock_.Now()) return done(std::move(page));
  core_.PostAt(
      due, [page = std::move(page), done = std::move(done)]() mutable { done(std::move(page)); });
}

bool BucketReads::HasRoom(LogIndex checkpoint) const {
  std::set<LogIndex> checkpoints = {checkpoint};
  for (const auto& [id, read] : reads_) checkpoints.insert(read->view.checkpoint);
  return reads_.size() < kMaxReads && checkpoints.size() <= kMaxCheckpoints;
}

Status BucketReads::MakeRoom(LogIndex checkpoint) {
  while (!HasRoom(checkpoint)) {
    const auto idle = std::ranges::find_if(reads_, [now = clock_.Now()](const auto& entry) {
      return entry.second->idle_since && now - *entry.second->idle_since >= kReplaceAfter;
    });
    if (idle == reads_.end()) {
      return ResourceExhausted("this replica is reading too many buckets for backups");
    }
    End(idle->first);
  }
  return OkStatus();
}

void BucketReads::End(std::uint64_t id) {
  core_.Cancel(reads_.at(id)->expiry);
  reads_.erase(id);
}

}  // namespace etalon::storage
