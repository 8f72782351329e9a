// For benchmarks and fuzz targets: an observer that nobody listens to.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/bucket/state_machine.h"

namespace etalon::bucket::testing {

class Nobody final : public Observer {
 public:
  void OnRow(std::uint32_t, const std::optional<Row>&) override {}
  void OnRebase(std::uint8_t) override {}
  void OnOpened(const Outgoing&) override {}
  void OnDataKey(std::uint32_t, std::string_view) override {}
  void OnTopology() override {}
};

}  // namespace etalon::bucket::testing
