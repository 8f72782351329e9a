#include "router/node/slow_call_log.h"

#include <fmt/format.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include <algorithm>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "common/text/utf8.h"
#include "proto/functions.h"

namespace etalon::router {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

constexpr std::size_t kMaxListedSpaces = 4;

std::int64_t WholeMillis(Duration duration) { return duration / std::chrono::milliseconds(1); }

// Collects the fields called `space` at any depth, so a new operation needs no code here.
std::set<std::string> SpacesIn(const Message& args) {
  std::set<std::string> spaces;
  for (std::vector<const Message*> open = {&args}; !open.empty();) {
    const Message& message = *open.back();
    open.pop_back();
    const google::protobuf::Reflection& reflection = *message.GetReflection();
    std::vector<const FieldDescriptor*> fields;
    reflection.ListFields(message, &fields);
    for (const FieldDescriptor* field : fields) {
      if (field->name() == "space" && spaces.size() < kMaxListedSpaces) {
        spaces.insert(text::Printable(reflection.GetString(message, field)));
      } else if (field->message_type() != nullptr && !field->is_repeated()) {
        open.push_back(&reflection.GetMessage(message, field));
      } else if (field->message_type() != nullptr) {
        for (int i = 0; i < reflection.FieldSize(message, field); ++i) {
          open.push_back(&reflection.GetRepeatedMessage(message, field, i));
        }
      }
    }
  }
  return spaces;
}

// Empty for a stored function, which chooses its spaces on the storage.
std::string SpacesOf(Function operation, const std::string& args) {
  const FunctionTraits::MessageType type = TraitsOf(operation).args;
  if (type == nullptr) return {};
  const std::unique_ptr<Message> parsed(
      google::protobuf::MessageFactory::generated_factory()->GetPrototype(type())->New());
  if (!parsed->ParseFromString(args)) return {};
  return fmt::format("{}", fmt::join(SpacesIn(*parsed), ","));
}

std::string StoredName(std::string_view function) {
  return FunctionNamed(function) == Function::kStored ? text::Printable(function) : std::string();
}

}  // namespace

void CallTrace::OnReply(const v1::CallReply& reply, const Status& status) {
  if (status.reason() != Reason::kNone) last_rejection = status.reason();
  if (!reply.has_timing()) return;
  queue += std::chrono::microseconds(reply.timing().queue_micros());
  move += std::chrono::microseconds(reply.timing().move_micros());
  disk += std::chrono::microseconds(reply.timing().disk_micros());
  function += std::chrono::microseconds(reply.timing().function_micros());
  commit += std::chrono::microseconds(reply.timing().commit_micros());
}

void MapTrace::OnRunEnded(ShardUid shard, Duration took) {
  if (took <= slowest_run) return;
  slowest_run = took;
  slowest_shard = shard;
}

bool SlowCallLog::ShouldLog(SteadyTime now, SteadyTime started) {
  if (threshold_ == Duration::zero() || now - started < threshold_) return false;
  if (throttle_.Allow(now)) return true;
  ++omitted_;
  return false;
}

std::string SlowCallLog::ShardName(ShardUid shard) const {
  return shard ? topology_.ShardName(shard) : std::string();
}

void SlowCallLog::OnCallFinished(SteadyTime now, const CallTrace& trace, const CallMachine& machine,
                                 const std::string& fields, std::string_view user, Code code) {
  if (!ShouldLog(now, trace.started)) return;
  v1::Call call;
  if (!call.ParseFromString(fields)) call.Clear();
  const Function operation = FunctionNamed(call.function());
  const RoutingValue value = machine.traits().value;
  const Duration total = now - trace.started;
  const Duration on_storage = trace.queue + trace.move + trace.disk + trace.function + trace.commit;
  const Duration in_transit = std::max(Duration::zero(), trace.in_attempts - on_storage);
  log_.Warning("slow_call",
               {{"operation", FunctionName(operation)},
                {"function", StoredName(call.function())},
                {"space", SpacesOf(operation, call.args())},
                {"bucket", buckets_.BucketOf(value).number},
                {"shard", ShardName(buckets_.table().Find(value).value_or(machine.asked()).shard)},
                {"storage", machine.peer()},
                {"user", user},
                {"code", CodeName(code)},
                {"attempts", machine.tries()},
                {"last_rejection",
                 trace.last_rejection == Reason::kNone ? "" : ReasonName(trace.last_rejection)},
                {"millis", WholeMillis(total)},
                {"router_millis", WholeMillis(total - trace.in_attempts)},
                {"transit_millis", WholeMillis(in_transit)},
                {"queue_millis", WholeMillis(trace.queue)},
                {"move_millis", WholeMillis(trace.move)},
                {"disk_millis", WholeMillis(trace.disk)},
                {"function_millis", WholeMillis(trace.function)},
                {"commit_millis", WholeMillis(trace.commit)},
                {"omitted", std::exchange(omitted_, 0)}});
}

void SlowCallLog::OnMapFinished(SteadyTime now, const MapTrace& trace,
                                const v1::MapCallRequest& request, std::string_view user,
                                Code code) {
  if (!ShouldLog(now, trace.started)) return;
  const Function operation = FunctionNamed(request.function());
  log_.Warning("slow_map_call", {{"operation", FunctionName(operation)},
                                 {"function", StoredName(request.function())},
                                 {"space", SpacesOf(operation, request.args())},
                                 {"buckets", trace.buckets},
                                 {"user", user},
                                 {"code", CodeName(code)},
                                 {"millis", WholeMillis(now - trace.started)},
                                 {"slowest_shard", ShardName(trace.slowest_shard)},
                                 {"slowest_run_millis", WholeMillis(trace.slowest_run)},
                                 {"omitted", std::exchange(omitted_, 0)}});
}

}  // namespace etalon::router
