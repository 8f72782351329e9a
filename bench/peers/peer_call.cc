#include "bench/peers/peer_call.h"

namespace etalon::bench {

Result<PeerCall> ToPeerCall(const v1::ClientCall& call) {
  PeerCall out;
  out.write = call.function() != "get";
  const auto add = [&](const std::string& record, std::string value) {
    const std::string& key = call.target().string_key();
    out.records.emplace_back(record == "r" ? key : "{" + key + "}" + record, std::move(value));
  };
  if (v1::GetArgs get; call.function() == "get" && get.ParseFromString(call.args())) {
    add(get.key(), {});
  } else if (v1::PutArgs put; call.function() == "put" && put.ParseFromString(call.args())) {
    add(put.key(), std::move(*put.mutable_value()));
  } else if (v1::TxnArgs txn; call.function() == "txn" && txn.ParseFromString(call.args())) {
    for (const v1::Mutation& mutation : txn.mutations()) add(mutation.key(), mutation.put());
  } else {
    return InvalidArgument("peers are not measured with " + call.function());
  }
  return out;
}

}  // namespace etalon::bench
