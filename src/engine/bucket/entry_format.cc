#include "engine/bucket/entry_format.h"

#include <algorithm>
#include <string>

#include "engine/bucket/calls.h"
#include "engine/bucket/topology_rules.h"
#include "engine/bucket/unknown_fields.h"

namespace etalon::bucket {
namespace {

// Topologies, settings and chunks are logged as another program sent them, and are kept as they
// are. A leader builds all other commands, so it meant every field of them.
bool HasUnknownParts(const v1::Control& control) {
  if (control.command_case() == v1::Control::COMMAND_NOT_SET || HasUnknownFields(control)) {
    return true;
  }
  if (control.has_topology() || control.has_settings() || control.has_chunk()) return false;
  const auto* field = v1::Control::descriptor()->FindFieldByNumber(control.command_case());
  return HasUnknownFields(v1::Control::GetReflection()->GetMessage(control, field)) ||
         !v1::TransferStep::Kind_IsValid(control.step().kind());
}

}  // namespace

Status CheckUnderstood(const v1::LogEntry& entry, std::uint32_t format) {
  if (entry.version() > kStateVersion || entry.control().bump().version() > kStateVersion) {
    return NewerFormat("an entry of format " +
                       std::to_string(std::max(entry.version(), entry.control().bump().version())));
  }
  if (HasUnknownFields(entry)) return NewerFormat("an entry with an unknown field");
  if (entry.has_control() && HasUnknownParts(entry.control())) {
    return NewerFormat("an unknown control command");
  }
  // A leader of version 0.2.0 logs a TTL without understanding it, and stores no expiries.
  if (!CheckTopologyFormat(entry.control().topology(), format).ok()) {
    return NewerFormat("a topology with a feature that the data format in force lacks");
  }
  return OkStatus();
}

}  // namespace etalon::bucket
