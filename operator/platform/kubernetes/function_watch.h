// Follows the Lua modules in a user's ConfigMap. That has none of the operator's labels, so it gets
// a watch of its own, selected by name. It is only ever read.
//
// Threads: everything on the executor.
#pragma once

#include <functional>
#include <memory>
#include <nlohmann/json.hpp>

#include "kube/informer/reflector.h"
#include "operator/plan/function_source.h"

namespace etalon::controller {

class FunctionWatch final : private kube::Reflector::Store {
 public:
  // Starts at once. `on_change` runs when Source() may have changed.
  FunctionWatch(kube::Client& client, const Clock& clock, Executor& executor, Random random,
                kube::ObjectKey key, std::function<void()> on_change);

  const kube::ObjectKey& key() const { return key_; }
  // Null until the first read has succeeded or failed.
  std::shared_ptr<const FunctionSource> Source() const;

 private:
  void Begin() override;
  Status Add(const nlohmann::json& object) override;
  void Keep(const kube::ObjectKey& /*key*/) override {}  // The operator never writes it.
  void Commit() override;
  Status Put(const nlohmann::json& object) override;
  void Remove(const kube::ObjectKey& key) override;

  FunctionSource Missing() const;
  void Publish(FunctionSource source);

  const kube::ObjectKey key_;
  const std::function<void()> on_change_;
  FunctionSource listed_;  // By the list in progress.
  std::shared_ptr<const FunctionSource> source_;
  kube::Reflector reflector_;
};

}  // namespace etalon::controller
