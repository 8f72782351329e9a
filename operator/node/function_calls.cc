// The calls of Admin.Functions. Their results are observations of later rounds.
#include <fmt/format.h>

#include <memory>
#include <utility>

#include "operator/node/node.h"
#include "proto/wire.h"

namespace etalon::controller {
namespace {

Result<v1::FunctionSet> FunctionsIn(Result<v1::AdminResponse> response) {
  if (!response.ok()) return response.status();
  ETALON_RETURN_IF_ERROR(FromProto(response->status()));
  if (!response->has_functions()) return Internal("the response contains no functions");
  return std::move(*response->mutable_functions());
}

}  // namespace

void Node::CarryCheck(const CheckFunctions& action, const std::string& key) {
  v1::AdminRequest request;
  *request.mutable_functions()->mutable_check() = action.functions;
  declarations_.AskStorage(
      StorageNamed(action.replica), ForAction(std::move(request)), options_.act_timeout,
      [this, key, action](Result<v1::AdminResponse> response) {
        const Result<v1::FunctionSet> checked = FunctionsIn(std::move(response));
        FunctionCheck check{action.functions, std::nullopt};
        if (checked.ok()) {
          *check.functions.mutable_declarations() = checked->declarations();
        } else if (checked.status().code() == Code::kInvalidArgument &&
                   checked.status().reason() == Reason::kInvalidCfg) {
          check.rejection = checked.status().message();
          log_.Error("functions_rejected", {Collection(), {"why", *check.rejection}});
        } else {
          return Finish(key, checked.status().Annotate(action.replica));
        }
        function_check_ = std::make_shared<const FunctionCheck>(std::move(check));
        Finish(key, OkStatus());
      });
}

void Node::CarryFetch(const FetchFunctions& action, const std::string& key) {
  v1::AdminRequest request;
  request.mutable_functions()->set_restored(action.restored);
  declarations_.AskStorage(
      StorageNamed(action.replica), ForAction(std::move(request)), options_.act_timeout,
      [this, key, action](Result<v1::AdminResponse> response) {
        Result<v1::FunctionSet> fetched = FunctionsIn(std::move(response));
        if (!fetched.ok()) return Finish(key, fetched.status().Annotate(action.replica));
        if (fetched->version() < action.version) {
          return Finish(
              key, Unavailable(Reason::kNone, fmt::format("{} returned the older version {}",
                                                          action.replica, fetched->version())));
        }
        (action.restored ? restored_functions_ : fetched_functions_) =
            std::make_shared<const v1::FunctionSet>(*std::move(fetched));
        Finish(key, OkStatus());
      });
}

}  // namespace etalon::controller
