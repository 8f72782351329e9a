// The stored functions in force on a replica, and the spaces that they can use.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/ids.h"
#include "engine/function/interpreter.h"
#include "etalon/v1/topology.pb.h"
#include "proto/spaces.h"

namespace etalon::storage {

std::vector<function::Module> ModulesOf(const v1::FunctionSet& set);

// It is immutable, so jobs of the pool can share it.
struct FunctionCode {
  FunctionCode(const v1::Topology& topology, const v1::FunctionSet& set);

  std::uint32_t bucket_count;
  v1::ShardBy shard_by;
  std::map<std::string, SpaceId, std::less<>> spaces;
  SpaceSet closed_spaces;        // They are among `spaces`.
  std::uint32_t dropped_spaces;  // As in v1::Effects.
  std::map<SpaceId, std::string> space_names;
  std::vector<function::Module> modules;
  std::map<std::string, bool, std::less<>> read_only;  // By the name of the function.
};

// Keeps the FunctionCode of the applied state, and the interpreters that have compiled it. Core
// executor only.
class FunctionCache {
 public:
  const std::shared_ptr<const FunctionCode>& Current(const v1::Topology& topology,
                                                     const v1::Settings& settings);
  // An interpreter for the code that Current returned last, or null if none is idle.
  std::unique_ptr<function::Interpreter> Take();
  // Discards the interpreter if `code` has been replaced.
  void Return(const FunctionCode& code, std::unique_ptr<function::Interpreter> interpreter);

 private:
  std::uint64_t topology_version_ = 0;
  std::uint64_t settings_version_ = 0;
  std::shared_ptr<const FunctionCode> code_;
  std::vector<std::unique_ptr<function::Interpreter>> idle_;
};

}  // namespace etalon::storage
