// Any bytes as a resume token, and as the position in a token with a valid checksum. A scan or a
// map call either rejects the token before it starts, or finishes within the requested buckets.

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "common/bytes.h"
#include "common/check.h"
#include "router/service/map_pager.h"
#include "router/service/resume_token.h"
#include "router/service/scan_pager.h"

namespace etalon::router {
namespace {

constexpr std::uint32_t kBuckets = 4;

using Buckets = std::set<std::uint64_t>;

// Responds as the node of an empty collection does, and adds to `visited`.
v1::ClientResponse Respond(const v1::ClientRequest& request, Buckets* visited) {
  v1::ClientResponse response;
  response.set_id(request.id());
  if (request.has_bucket_id()) response.mutable_bucket_id()->set_modulus(kBuckets);
  if (request.has_call()) {
    visited->insert(request.call().target().routing_value() % kBuckets);
    v1::ScanResult page;
    page.mutable_next()->set_done(true);
    response.mutable_call()->set_result(page.SerializeAsString());
  }
  for (const std::uint32_t bucket : request.map_call().buckets()) {
    visited->insert(bucket % kBuckets);
    v1::MapResult& result = *response.mutable_map_call()->add_results();
    result.set_level(request.map_call().level());
    result.set_bucket(bucket);
  }
  return response;
}

// Returns whether the token was accepted.
bool Drive(const Result<std::unique_ptr<Pager>>& created, const Buckets& requested) {
  if (!created.ok()) return false;
  Pager& pager = **created;
  Buckets visited;
  for (int round = 0; !pager.end(); ++round) {
    ETALON_CHECK(round < 1000, "the call does not end");
    for (const v1::ClientRequest& request : pager.TakeRequests({})) {
      pager.OnResponse({}, Respond(request, &visited));
    }
    pager.TakeMessage();
  }
  const Status status = pager.end().value_or(OkStatus());
  ETALON_CHECK(status.code() == (visited.empty() ? Code::kInvalidArgument : Code::kOk),
               status.ToString());
  for (const std::uint64_t bucket : visited) {
    ETALON_CHECK(requested.contains(bucket), "the call left its buckets");
  }
  return status.ok();
}

std::string Sealed(std::initializer_list<std::string_view> fields, std::string_view position) {
  ResumeTokens tokens;
  for (const std::string_view field : fields) tokens.Bind(field);
  return tokens.Seal(position);
}

bool ResumeScan(std::string_view position, bool one_bucket) {
  api::v1::ScanRequest request;
  if (one_bucket) request.set_bucket(0);
  request.set_resume_token(Sealed({"scan", "", one_bucket ? "0" : "", "", "", ""}, position));
  return Drive(ScanPager::Create(request), one_bucket ? Buckets{0} : Buckets{0, 1, 2, 3});
}

bool ResumeMapCall(std::string_view position) {
  api::v1::MapCallRequest request;
  request.set_function("m.f");
  request.set_write(true);
  std::string numbers;
  for (const std::uint32_t bucket : {0, 2}) {
    request.add_buckets(bucket);
    PutBe32(&numbers, bucket);
  }
  request.set_resume_token(Sealed({"map write", "m.f", "", numbers}, position));
  return Drive(MapPager::Create(request), {0, 2});
}

void CheckToken(std::string_view bytes) {
  static const bool kStartIsAccepted = ResumeScan(std::string(12, '\0'), false) &&
                                       ResumeScan(std::string(12, '\0'), true) &&
                                       ResumeMapCall(std::string(4, '\0'));
  ETALON_CHECK(kStartIsAccepted, "this target no longer seals tokens as the pagers do");
  if (const auto position = ResumeTokens().Open(bytes); position.ok()) {
    ETALON_CHECK(Sealed({}, *position) == bytes, "a position has two tokens");
  }
  for (const bool one_bucket : {false, true}) ResumeScan(bytes, one_bucket);
  ResumeMapCall(bytes);
}

}  // namespace
}  // namespace etalon::router

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  etalon::router::CheckToken({reinterpret_cast<const char*>(data), size});
  return 0;
}
