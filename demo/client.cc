#include "demo/client.h"

#include <utility>

#include "env/posix/os.h"

namespace etalon::show {
namespace {

template <class Args>
v1::ClientCall MakeCall(const char* function, const Args& args, v1::Mode mode) {
  v1::ClientCall call;
  call.set_mode(mode);
  call.set_function(function);
  args.SerializeToString(call.mutable_args());
  return call;
}

}  // namespace

Client::Client(const std::vector<std::string>& routers, const std::string& collection,
               Duration deadline)
    : pool_(routers, OsSeed(), deadline, {.collection = CollectionId(FromHex(collection))}) {}

void Client::Get(const std::string& source, const std::string& space, const std::string& key,
                 std::uint32_t max_staleness_millis, Done done) {
  v1::GetArgs args;
  args.set_space(space);
  args.set_key(key);
  v1::ClientCall call =
      MakeCall("get", args, max_staleness_millis == 0 ? v1::MODE_RW : v1::MODE_RO);
  call.set_max_staleness_millis(max_staleness_millis);
  call.mutable_target()->set_string_key(source);
  pool_.Read(std::move(call), std::move(done));
}

void Client::Txn(const std::string& source, const v1::TxnArgs& txn, Done done) {
  v1::ClientCall call = MakeCall("txn", txn, v1::MODE_RW);
  call.mutable_target()->set_string_key(source);
  pool_.Write(std::move(call), std::move(done));
}

void Client::PutInBucket(std::uint32_t bucket, const std::string& space, const std::string& key,
                         const std::string& value, Done done) {
  v1::PutArgs args;
  args.set_space(space);
  args.set_key(key);
  args.set_value(value);
  v1::ClientCall call = MakeCall("put", args, v1::MODE_RW);
  call.mutable_target()->set_bucket(bucket);
  pool_.Write(std::move(call), std::move(done));
}

}  // namespace etalon::show
