#include "router/service/store_service.h"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "proto/api_mapping.h"
#include "router/service/api_status.h"
#include "router/service/batch_get_pager.h"
#include "router/service/batch_stream.h"
#include "router/service/map_pager.h"
#include "router/service/paged_call.h"
#include "router/service/scan_pager.h"
#include "router/watch/confirmation.h"
#include "router/watch/watcher.h"
#include "rpc/unary.h"
#include "security/access.h"

namespace etalon::router {
namespace {

// The node reports its own timeout, with the cause. The service's timer only backs it up.
constexpr std::chrono::milliseconds kBackstop{500};

std::string StoreMethod(const char* name) { return std::string("/etalon.api.v1.Store/") + name; }

template <class Response>
Status ReadNodeReply(const Result<v1::NodeMessage>& reply, bool may_write, Response* response) {
  if (!reply.ok()) {
    const Status why = reply.status();
    // The service reports any other failure before the node has seen the call.
    const bool abandoned = why.code() == Code::kDeadlineExceeded || why.code() == Code::kCancelled;
    return may_write && abandoned ? Status(why.code(), Reason::kOutcomeUnknown, why.message())
                                  : why;
  }
  v1::ClientResponse answer;
  if (!answer.ParseFromString(reply->client_reply())) {
    return Internal("the router's response cannot be parsed");
  }
  ETALON_ASSIGN_OR_RETURN(const std::string result, TakeCallResult(&answer));
  return ReadApiResult(result, response);
}

template <class Response>
Result<rpc::Question<Response>> AskNode(const grpc::ServerContextBase& context,
                                        api::v1::Request request, const security::Caller& caller) {
  const std::uint32_t millis =
      MillisForNode(context).value_or(static_cast<std::uint32_t>(rpc::kDefaultCallTimeout.count()));
  if (millis == 0) return DeadlineExceeded("the deadline had passed when the call arrived");
  request.set_timeout_millis(millis);
  v1::ClientRequest call;
  ETALON_ASSIGN_OR_RETURN(*call.mutable_call(), ToClientCall(request));
  ETALON_RETURN_IF_ERROR(security::AuthorizeRequest(caller, &call));
  v1::NodeMessage message;
  message.set_client_request(call.SerializeAsString());
  return rpc::Question<Response>{
      std::move(message), std::chrono::milliseconds(millis) + kBackstop,
      [may_write = MayWrite(request)](const Result<v1::NodeMessage>& reply, Response* response) {
        return ReadNodeReply(reply, may_write, response);
      },
      MayWrite(request) ? rpc::QuestionKind::kWrite : rpc::QuestionKind::kOther};
}

// Adds a unary method that equals one call of a Batch stream, the one in `field`.
template <class Response, class Request>
void AddSingleCall(rpc::Methods* methods, const std::shared_ptr<rpc::Endpoint>& endpoint,
                   const char* name, Request* (api::v1::Request::*field)()) {
  rpc::AddUnary<Request, Response>(
      methods, StoreMethod(name), endpoint,
      [field](const grpc::ServerContextBase& context, Request typed,
              const security::Caller& caller) {
        api::v1::Request request;
        *(request.*field)() = std::move(typed);
        return AskNode<Response>(context, std::move(request), caller);
      },
      ToApiStatus);
}

template <class Request, class Create>
void AddPagedCall(rpc::Methods* methods, const std::shared_ptr<rpc::Endpoint>& endpoint,
                  const char* name, Create create, PagedMethod method) {
  method.create =
      [create = std::move(create)](grpc::ByteBuffer* bytes) -> Result<std::unique_ptr<Pager>> {
    Request request;
    if (!rpc::Decode(bytes, &request)) return InvalidArgument("the request cannot be parsed");
    return create(request);
  };
  methods->Add(StoreMethod(name),
               [endpoint, shared = std::make_shared<PagedMethod>(std::move(method))](
                   std::unique_ptr<rpc::ServerCall::Incoming> call) {
                 PagedCall::Start(endpoint, shared, std::move(call));
               });
}

}  // namespace

StoreService::StoreService(std::shared_ptr<rpc::Endpoint> endpoint, Random random,
                           const StoreServiceOptions& options)
    : endpoint_(std::move(endpoint)), options_(options), random_(random) {}

void StoreService::AddTo(rpc::Methods* methods) {
  using api::v1::Request;
  using api::v1::WriteResponse;
  AddSingleCall<api::v1::GetResponse>(methods, endpoint_, "Get", &Request::mutable_get);
  AddSingleCall<WriteResponse>(methods, endpoint_, "Put", &Request::mutable_put);
  AddSingleCall<WriteResponse>(methods, endpoint_, "Insert", &Request::mutable_insert);
  AddSingleCall<WriteResponse>(methods, endpoint_, "Update", &Request::mutable_update);
  AddSingleCall<WriteResponse>(methods, endpoint_, "Delete", &Request::mutable_delete_);
  AddSingleCall<WriteResponse>(methods, endpoint_, "Txn", &Request::mutable_txn);
  AddSingleCall<api::v1::MutateResponse>(methods, endpoint_, "Mutate", &Request::mutable_mutate);
  AddSingleCall<api::v1::ScanPageResponse>(methods, endpoint_, "ScanPage",
                                           &Request::mutable_scan_page);
  AddSingleCall<api::v1::CallResponse>(methods, endpoint_, "Call", &Request::mutable_function);

  PagedMethod paged;
  paged.max_calls = options_.max_paged_calls;
  paged.max_stall = options_.max_stall;
  paged.memory = std::make_shared<PagedMemory>();
  paged.memory->max_bytes = options_.max_paged_bytes;
  AddPagedCall<api::v1::ScanRequest>(methods, endpoint_, "Scan", ScanPager::Create, paged);
  AddPagedCall<api::v1::MapCallRequest>(methods, endpoint_, "MapCall", MapPager::Create, paged);
  PagedMethod watch = paged;
  watch.long_lived = true;
  watch.memory = std::make_shared<PagedMemory>(PagedMemory{options_.max_watcher_bytes});
  watch.max_calls = options_.max_watchers + options_.max_wide_watchers;
  // Each watcher of many keys holds a reference to `wide`.
  AddPagedCall<api::v1::WatchRequest>(
      methods, endpoint_, "Watch",
      [this, wide = std::make_shared<const std::size_t>(options_.max_wide_watchers)](
          const api::v1::WatchRequest& request) -> Result<std::unique_ptr<Pager>> {
        if (request.has_sharding_key()) return Watcher::Create(request);
        if (std::cmp_less_equal(wide.use_count(), *wide)) return Watcher::Create(request, wide);
        endpoint_->NoteRejection("watchers of many keys");
        return ResourceExhausted("this router serves its " + std::to_string(*wide) +
                                 " watchers of many keys already: use another router");
      },
      watch);
  paged.unary = true;
  AddPagedCall<api::v1::WatchRequest>(methods, endpoint_, "ConfirmWatch", Confirmation::Create,
                                      paged);
  AddPagedCall<api::v1::BatchGetRequest>(methods, endpoint_, "BatchGet", BatchGetPager::Create,
                                         paged);

  methods->Add(StoreMethod("Batch"), [this](std::unique_ptr<rpc::ServerCall::Incoming> call) {
    // The jitter keeps streams that began together from being replaced together.
    const Duration age = options_.max_stream_age;
    BatchStream::Start(endpoint_, std::move(call), options_.reply_reserve,
                       random_.Between(age - age / 10, age + age / 10));
  });
}

}  // namespace etalon::router
