#include "sim/workloads/registers.h"

#include <utility>

#include "sim/workloads/answers.h"
#include "sim/workloads/questions.h"

namespace etalon::sim {

namespace {
constexpr std::uint64_t kRegistersClient = 0x4e9;
constexpr char kRegistersSpace[] = "rows";
}  // namespace

Registers::Registers(Collection& collection, Options options)
    : collection_(collection),
      options_(options),
      histories_(static_cast<std::size_t>(options.keys)) {
  for (int i = 0; i < options.keys; ++i) keys_.push_back(DrawKey(collection, "register-", i));
}

void Registers::Start() {
  stopping_ = false;
  for (std::size_t key = 0; key < histories_.size(); ++key) {
    for (int client = 0; client < options_.clients; ++client) Later(key);
  }
}

void Registers::Later(std::size_t key) {
  SimWorld& world = collection_.world();
  world.After(world.random().Between(Duration::zero(), options_.pause), [this, key] {
    if (stopping_) return;
    collection_.world().random().Chance(1, 3) ? Write(key) : Read(key);
  });
}

v1::ClientRequest Registers::Request(std::size_t key, const std::string& function,
                                     const std::string& args) const {
  return CallOf(keys_[key].sharding_key, function, args, std::chrono::seconds(4));
}

void Registers::Write(std::size_t key) {
  v1::PutArgs args;
  args.set_space(kRegistersSpace);
  args.set_key(keys_[key].name);
  const std::uint64_t value = ++values_;
  args.set_value(std::to_string(value));
  v1::ClientRequest request = Request(key, "put", args.SerializeAsString());
  request.mutable_call()->mutable_request()->set_client(kRegistersClient);
  request.mutable_call()->mutable_request()->set_sequence(value);
  ++under_way_;
  collection_.Client(
      collection_.AnyRouter(), std::move(request),
      [this, key, value, begin = collection_.world().now()](const v1::ClientResponse& response) {
        --under_way_;
        if (StatusOf(response).ok()) {
          histories_[key].Write(value, begin, collection_.world().now());
          ++acknowledged_;
        } else {
          histories_[key].MaybeWrite(value, begin);
          ++unknown_;
        }
        collection_.world().Mix(value);
        Later(key);
      });
}

void Registers::Read(std::size_t key) {
  v1::GetArgs args;
  args.set_space(kRegistersSpace);
  args.set_key(keys_[key].name);
  ++under_way_;
  collection_.Client(
      collection_.AnyRouter(), Request(key, "get", args.SerializeAsString()),
      [this, key, begin = collection_.world().now()](const v1::ClientResponse& response) {
        --under_way_;
        v1::GetResult result;
        if (StatusOf(response).ok() && result.ParseFromString(response.call().result())) {
          const std::uint64_t value = result.found() ? std::stoull(result.value()) : 0;
          histories_[key].Read(value, begin, collection_.world().now());
          collection_.world().Mix(value);
          ++reads_;
        }
        Later(key);
      });
}

bool Registers::Verify(Duration limit) {
  stopping_ = true;
  for (std::size_t key = 0; key < histories_.size(); ++key) Read(key);
  if (!collection_.world().RunUntil([&] { return idle(); }, limit)) return false;
  for (std::size_t key = 0; key < histories_.size(); ++key) {
    if (const std::string why = histories_[key].Check(); !why.empty())
      Fail(keys_[key].label() + ": " + why);
  }
  return failures().empty();
}

}  // namespace etalon::sim
