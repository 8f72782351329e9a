#include "router/service/scan_pager.h"

#include <algorithm>
#include <limits>
#include <string_view>
#include <utility>

#include "common/bytes.h"
#include "proto/api_mapping.h"

namespace etalon::router {
namespace {

Result<v1::ScanResult> ReadScanPage(const Result<std::string>& result, bool resumable) {
  ETALON_RETURN_IF_ERROR(result.status());
  v1::ScanResult page;
  if (!page.ParseFromString(*result)) return Internal("the storage's result is not a ScanResult");
  if (resumable && !page.has_next()) {
    return FailedPrecondition(Reason::kFormatTooOld,
                              "a storage is too old to scan a bucket: finish the upgrade");
  }
  return page;
}

}  // namespace

Result<std::unique_ptr<Pager>> ScanPager::Create(const api::v1::ScanRequest& request) {
  if ((!request.start().empty() || !request.end().empty()) &&
      (!request.has_sharding_key() || request.space().empty())) {
    return InvalidArgument("a scan with start or end needs a sharding key and a space");
  }
  if (request.ByteSizeLong() > kMaxApiRequestBytes) {
    return InvalidArgument("the scan's keys, space and token are too large", Reason::kTooLarge);
  }
  std::unique_ptr<ScanPager> pager(new ScanPager);
  ETALON_ASSIGN_OR_RETURN(const v1::Mode mode, ToMode(request.read().mode()));
  pager->call_.set_function("scan");
  pager->call_.set_mode(mode);
  pager->call_.set_max_staleness_millis(request.read().max_staleness_millis());
  pager->args_.set_space(request.space());
  pager->args_.set_start(request.start());
  pager->args_.set_end(request.end());
  pager->records_left_ =
      request.limit() == 0 ? std::numeric_limits<std::uint64_t>::max() : request.limit();
  if (request.has_sharding_key()) {
    ETALON_ASSIGN_OR_RETURN(*pager->call_.mutable_target(), ToTarget(request.sharding_key()));
    pager->args_.set_stateless(true);
    pager->begun_ = true;
  } else if (request.has_bucket()) {
    pager->only_bucket_ = request.bucket();
  }
  pager->lanes_.push_back({.position = {request.bucket(), request.bucket(), ""}});

  pager->tokens_.Bind("scan");
  pager->tokens_.Bind(pager->call_.target().SerializeAsString());
  pager->tokens_.Bind(request.has_bucket() ? std::to_string(request.bucket()) : "");
  pager->tokens_.Bind(request.space());
  pager->tokens_.Bind(request.start());
  pager->tokens_.Bind(request.end());
  if (!request.resume_token().empty()) {
    ETALON_RETURN_IF_ERROR(pager->Resume(request.resume_token()));
  }
  return std::unique_ptr<Pager>(std::move(pager));
}

std::string ScanPager::Token() const {
  if (lanes_.empty()) return "";
  const Position& next = lanes_.front().position;
  std::string position;
  PutBe32(&position, next.bucket);
  PutBe64(&position, next.routing_value);
  return tokens_.Seal(position + next.from);
}

Status ScanPager::Resume(std::string_view token) {
  ETALON_ASSIGN_OR_RETURN(std::string_view position, tokens_.Open(token));
  Position& next = lanes_.front().position;
  if (!GetBe32(&position, &next.bucket) || !GetBe64(&position, &next.routing_value) ||
      next.bucket != only_bucket_.value_or(next.bucket)) {
    return ResumeTokens::Invalid();
  }
  next.from = position;
  return OkStatus();
}

Status ScanPager::Begin(const v1::ClientResponse& response) {
  ETALON_ASSIGN_OR_RETURN(const BucketCount buckets, ReadBucketCount(response));
  if (only_bucket_) ETALON_RETURN_IF_ERROR(CheckBaseBucket(*only_bucket_, buckets.count));
  const Position& first = lanes_.front().position;
  if (first.routing_value % buckets.count != first.bucket) return ResumeTokens::Invalid();
  next_bucket_ = first.bucket + 1;
  end_bucket_ = only_bucket_ ? next_bucket_ : buckets.count;
  begun_ = true;
  return OkStatus();
}

void ScanPager::AddLanes() {
  for (; lanes_.size() < read_ahead_ && next_bucket_ < end_bucket_; ++next_bucket_) {
    lanes_.push_back({.position = {next_bucket_, next_bucket_, ""}});
  }
}

v1::ClientRequest ScanPager::RequestFor(const Lane& lane) const {
  v1::ClientRequest request;
  request.set_id(lane.request);
  v1::ClientCall& call = *request.mutable_call() = call_;
  v1::ScanArgs args = args_;
  args.set_limit(static_cast<std::uint32_t>(std::min<std::uint64_t>(records_left_, kPageRecords)));
  if (by_key()) {
    args.set_cursor(lane.position.from);
  } else {
    call.mutable_target()->set_routing_value(lane.position.routing_value);
    args.set_position(lane.position.from);
  }
  call.set_args(args.SerializeAsString());
  return request;
}

std::vector<v1::ClientRequest> ScanPager::TakeRequests(SteadyTime) {
  std::vector<v1::ClientRequest> requests;
  if (end()) return requests;
  if (!begun_) {
    if (last_request_ == 0) requests.push_back(BucketCountRequest(++last_request_));
    return requests;
  }
  for (Lane& lane : lanes_) {
    if (lane.request != 0) continue;
    lane.request = ++last_request_;
    requests.push_back(RequestFor(lane));
  }
  return requests;
}

void ScanPager::OnResponse(SteadyTime, v1::ClientResponse response) {
  if (end()) return;
  if (!begun_) {
    if (Status status = Begin(response); !status.ok()) End(std::move(status));
    return;
  }
  const auto lane = std::find_if(lanes_.begin(), lanes_.end(),
                                 [&](const Lane& one) { return one.request == response.id(); });
  if (lane == lanes_.end()) return;
  lane->page_bytes = response.call().result().size();
  lane->page = ReadScanPage(TakeCallResult(&response), !by_key());
}

void ScanPager::Consume(api::v1::ScanResponse* message) {
  Lane lane = std::move(lanes_.front());
  lanes_.pop_front();
  v1::ScanResult& page = **lane.page;
  for (v1::Record& record : *page.mutable_records()) {
    *message->add_records() = ToApiRecord(std::move(record));
  }
  records_left_ -= page.records_size();
  ++pages_since_message_;
  if (by_key() ? !page.cursor().empty() : !page.next().done()) {
    lanes_.push_front({.position = {lane.position.bucket, page.next().routing_value(),
                                    by_key() ? page.cursor() : page.next().position()}});
  } else {
    ++read_ahead_;
  }
  const std::size_t fitting = kReadAheadBytes / (lane.page_bytes + 1);
  read_ahead_ = std::min(read_ahead_, std::clamp<std::size_t>(fitting, 1, kMaxReadAhead));
  AddLanes();
}

std::optional<std::string> ScanPager::TakeMessage() {
  if (end()) return std::nullopt;
  api::v1::ScanResponse message;
  std::size_t bytes = 0;
  while (!lanes_.empty() && records_left_ > 0) {
    Lane& lane = lanes_.front();
    if (!lane.page) break;
    if (!lane.page->ok()) {
      if (message.records().empty()) End(lane.page->status());
      break;
    }
    if (static_cast<std::uint64_t>((*lane.page)->records_size()) > records_left_) {
      // The page was read ahead with a higher limit. Only a storage knows the position in the
      // middle of it, which the token needs, so it is requested again.
      lane = {.position = std::move(lane.position)};
      break;
    }
    if (!message.records().empty() && bytes + lane.page_bytes > kMessageBytes) break;
    bytes += lane.page_bytes;
    Consume(&message);
  }
  if (end()) return std::nullopt;
  if (lanes_.empty() || records_left_ == 0) {
    End(OkStatus());
  } else if (message.records().empty() && pages_since_message_ < kEmptyPagesPerToken) {
    return std::nullopt;
  }
  pages_since_message_ = 0;
  message.set_resume_token(Token());
  return message.SerializeAsString();
}

void ScanPager::Abort(const Status& why) {
  End(why);
  lanes_.clear();
}

std::size_t ScanPager::HeldBytes() const {
  std::size_t bytes = 0;
  for (const Lane& lane : lanes_) bytes += lane.page_bytes;
  return bytes;
}

}  // namespace etalon::router
