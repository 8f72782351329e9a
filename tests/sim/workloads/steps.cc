#include "sim/workloads/steps.h"

#include <optional>
#include <utility>

#include "sim/workloads/answers.h"
#include "sim/workloads/questions.h"

namespace etalon::sim {

namespace {
constexpr std::uint64_t kStepsClient = 0x57e9;
constexpr char kStepsSpace[] = "rows";
}  // namespace

Steps::Steps(Collection& collection, Options options)
    : collection_(collection),
      options_(options),
      steps_(static_cast<std::size_t>(options.keys), 0) {
  for (int i = 0; i < options.keys; ++i) keys_.push_back(DrawKey(collection, "step-", i));
}

void Steps::Start() {
  stopping_ = false;
  for (std::size_t i = 0; i < steps_.size(); ++i) Later(i);
}

void Steps::Later(std::size_t i) {
  SimWorld& world = collection_.world();
  world.After(world.random().Between(Duration::zero(), options_.pause), [this, i] {
    if (!stopping_) Step(i);
  });
}

v1::ClientRequest Steps::Request(std::size_t i, const std::string& function,
                                 const std::string& args) const {
  return CallOf(keys_[i].sharding_key, function, args, std::chrono::seconds(4));
}

void Steps::Step(std::size_t i) {
  v1::TxnArgs txn;
  v1::Condition& condition = *txn.add_conditions();
  condition.set_space(kStepsSpace);
  condition.set_key(keys_[i].name);
  condition.set_kind(steps_[i] == 0 ? v1::Condition::ABSENT : v1::Condition::EQUALS);
  if (steps_[i] != 0) condition.set_value(std::to_string(steps_[i]));
  v1::Mutation& mutation = *txn.add_mutations();
  mutation.set_space(kStepsSpace);
  mutation.set_key(keys_[i].name);
  mutation.set_put(std::to_string(steps_[i] + 1));
  v1::ClientRequest request = Request(i, "txn", txn.SerializeAsString());
  v1::RequestId& id = *request.mutable_call()->mutable_request();
  id.set_client(kStepsClient);
  id.set_sequence(steps_[i] * steps_.size() + i + 1);
  id.set_ttl_millis(600'000);
  ++under_way_;
  Send(i, request);
}

void Steps::Send(std::size_t i, const v1::ClientRequest& request) {
  collection_.Client(collection_.AnyRouter(), request,
                     [this, i, request](const v1::ClientResponse& response) {
                       const Status status = StatusOf(response);
                       collection_.world().Mix(steps_[i]);
                       if (status.reason() == Reason::kConditionFailed) {
                         --under_way_;
                         return Fail(keys_[i].label() + ": step " + std::to_string(steps_[i] + 1) +
                                     " was made twice, or the one before it was lost");
                       }
                       if (!status.ok()) {
                         ++unknown_;
                         return collection_.world().After(options_.pause,
                                                          [this, i, request] { Send(i, request); });
                       }
                       --under_way_;
                       ++steps_[i];
                       ++acknowledged_;
                       Later(i);
                     });
}

bool Steps::Verify(Duration limit) {
  for (std::size_t i = 0; i < steps_.size(); ++i) {
    v1::GetArgs args;
    args.set_space(kStepsSpace);
    args.set_key(keys_[i].name);
    const auto answer = collection_.AskRouter(collection_.AnyRouter(),
                                              Request(i, "get", args.SerializeAsString()), limit);
    v1::GetResult result;
    if (!answer || answer->call().status().code() != 0 ||
        !result.ParseFromString(answer->call().result()))
      return false;
    ++reads_;
    const std::string expected = steps_[i] == 0 ? "" : std::to_string(steps_[i]);
    if (result.value() != expected)
      Fail(keys_[i].label() + " holds '" + result.value() + "' at the end instead of " + expected);
  }
  return failures().empty();
}

}  // namespace etalon::sim
