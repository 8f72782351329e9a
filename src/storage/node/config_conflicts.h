// Remembers that a topology or settings version was seen with two contents, for an alert that lasts
// until a newer version is applied.
#pragma once

#include <cstdint>
#include <string>

#include "common/ids.h"
#include "engine/bucket/state_machine.h"

namespace etalon::storage {

class ConfigConflicts {
 public:
  void Note(TopologyVersion version) { topology_ = version; }
  void Note(SettingsVersion version) { settings_ = version; }

  // Empty if there is no conflict.
  std::string Describe(const bucket::StateMachine& state) const {
    if (settings_ && settings_.value() >= state.settings().version())
      return Text("settings", settings_.value());
    if (topology_ && topology_.value() >= state.topology().version())
      return Text("topologies", topology_.value());
    return "";
  }

 private:
  static std::string Text(const std::string& what, std::uint64_t version) {
    return "two " + what + " of version " + std::to_string(version) +
           " were received. Check whether a second operator is running";
  }

  TopologyVersion topology_;  // 0 means none.
  SettingsVersion settings_;
};

}  // namespace etalon::storage
