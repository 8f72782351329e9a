#include "sim/kube/reconciler.h"

#include <fmt/format.h>

#include <utility>

#include "common/crc32c.h"

namespace etalon::sim {

namespace {
constexpr Duration kReaction = std::chrono::milliseconds(10);
}  // namespace

Reconciler::Reconciler(ApiServer& server, const Clock& clock, Executor& executor,
                       const kube::Resource& resource)
    : server_(server), resource_(resource), later_(clock, executor) {
  server_.Subscribe(*this);
  LookAtAll();
}

void Reconciler::Look(const ObjectKey& key) {
  keys_.insert(key);
  if (std::exchange(scheduled_, true)) return;
  later_.In(kReaction, [this] { Run(); });
}

void Reconciler::Retry(const ObjectKey& key) {
  if (!retries_.insert(key).second) return;
  later_.In(std::chrono::seconds(2), [this, key] {
    retries_.erase(key);
    Look(key);
  });
}

void Reconciler::LookAtAll() {
  for (const auto& [key, object] : server_.All(resource_)) Look(key);
}

void Reconciler::Run() {
  scheduled_ = false;
  if (!server_.up()) return;
  for (const ObjectKey& key : std::exchange(keys_, {})) Sync(key);
}

void Reconciler::Patch(const kube::Resource& resource, const ObjectKey& key, const Json& patch,
                       const std::string& subresource) {
  const ObjectPtr object = server_.Find(resource, key);
  if (!object) return;
  Json after = *object;
  after.merge_patch(patch);
  if (after != *object) (void)server_.Patch(resource, key, patch, subresource);
}

Json Count(int number) { return number == 0 ? Json() : Json(number); }

bool IsReady(const Json& pod) {
  for (const Json& condition : At(pod, {"status", "conditions"})) {
    if (TextAt(condition, {"type"}) == "Ready") return TextAt(condition, {"status"}) == "True";
  }
  return false;
}

std::string HashOf(const Json& pod_template) {
  return fmt::format("{:08x}", Crc32c(pod_template.dump()));
}

}  // namespace etalon::sim
