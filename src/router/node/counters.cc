#include "router/node/counters.h"

#include "proto/functions.h"

namespace etalon::router {

namespace {

std::string ModeName(v1::Mode mode) {
  switch (mode) {
    case v1::MODE_RW:
      return "rw";
    case v1::MODE_RO:
      return "ro";
    case v1::MODE_RE:
      return "re";
    case v1::MODE_BRO:
      return "bro";
    case v1::MODE_BRE:
      return "bre";
    case v1::Mode_INT_MIN_SENTINEL_DO_NOT_USE_:
    case v1::Mode_INT_MAX_SENTINEL_DO_NOT_USE_:
      break;
  }
  return "unknown";
}

}  // namespace

void Counters::Finished(v1::Mode mode, Function function, Code code, Duration took) {
  ++calls_[{mode, function, code}];
  call_seconds_.Add(took);
}

void Counters::FillIn(v1::RouterInfoResponse* info) const {
  for (const auto& [key, count] : calls_) {
    v1::CallCounter& out = *info->add_calls();
    out.set_mode(ModeName(std::get<0>(key)));
    out.set_function(std::string(FunctionName(std::get<1>(key))));
    out.set_code(std::string(CodeName(std::get<2>(key))));
    out.set_count(count);
  }
  for (const auto& [reason, count] : retries_) (*info->mutable_retries())[reason] = count;
  *info->mutable_call_seconds() = call_seconds_.ToProto();
}

}  // namespace etalon::router
