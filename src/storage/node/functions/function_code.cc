#include "storage/node/functions/function_code.h"

#include <utility>

namespace etalon::storage {

std::vector<function::Module> ModulesOf(const v1::FunctionSet& set) {
  std::vector<function::Module> modules;
  for (const v1::FunctionModule& module : set.modules()) {
    modules.push_back({module.name(), module.source()});
  }
  return modules;
}

FunctionCode::FunctionCode(const v1::Topology& topology, const v1::FunctionSet& set)
    : bucket_count(topology.bucket_count()),
      shard_by(topology.shard_by()),
      dropped_spaces(static_cast<std::uint32_t>(topology.dropped_spaces_size())),
      modules(ModulesOf(set)) {
  for (const v1::Space& space : topology.spaces()) {
    const SpaceId number(static_cast<std::uint16_t>(space.number()));
    spaces[space.name()] = number;
    space_names[number] = space.name();
    if (space.closed()) closed_spaces.insert(number);
  }
  for (const v1::FunctionDeclaration& declared : set.declarations()) {
    read_only[declared.name()] = declared.read_only();
  }
}

const std::shared_ptr<const FunctionCode>& FunctionCache::Current(const v1::Topology& topology,
                                                                  const v1::Settings& settings) {
  if (!code_ || topology.version() != topology_version_ ||
      settings.version() != settings_version_) {
    topology_version_ = topology.version();
    settings_version_ = settings.version();
    code_ = std::make_shared<const FunctionCode>(topology, settings.functions());
    idle_.clear();
  }
  return code_;
}

std::unique_ptr<function::Interpreter> FunctionCache::Take() {
  if (idle_.empty()) return nullptr;
  std::unique_ptr<function::Interpreter> interpreter = std::move(idle_.back());
  idle_.pop_back();
  return interpreter;
}

void FunctionCache::Return(const FunctionCode& code,
                           std::unique_ptr<function::Interpreter> interpreter) {
  if (interpreter && &code == code_.get()) idle_.push_back(std::move(interpreter));
}

}  // namespace etalon::storage
