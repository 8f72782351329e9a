// Part of the cluster that keeps the objects of one kind as they should be: it looks at an object a
// moment after something has changed that may concern it. While the API server is away nothing is
// looked at; when it is back, everything.
#pragma once

#include <set>
#include <string>

#include "sim/kube/api_server.h"

namespace etalon::sim {

class Reconciler : protected ApiServer::Listener {
 public:
  ~Reconciler() override { server_.Unsubscribe(*this); }

 protected:
  Reconciler(ApiServer& server, const Clock& clock, Executor& executor,
             const kube::Resource& resource);

  void Look(const ObjectKey& key);
  // Looks again after a while. Calls for a key that is waiting already do nothing.
  void Retry(const ObjectKey& key);
  void LookAtAll();
  virtual void Sync(const ObjectKey& key) = 0;
  void OnStart() override { LookAtAll(); }

  // A merge patch; if it changes nothing the server is not asked.
  void Patch(const kube::Resource& resource, const ObjectKey& key, const Json& patch,
             const std::string& subresource = {});

  ApiServer& server() { return server_; }
  const ApiServer& server() const { return server_; }
  Later& later() { return later_; }

 private:
  void Run();

  ApiServer& server_;
  const kube::Resource resource_;
  std::set<ObjectKey> keys_;
  std::set<ObjectKey> retries_;
  bool scheduled_ = false;
  Later later_;
};

// A number of a status; 0 is left out.
Json Count(int number);
bool IsReady(const Json& pod);
// Names the template's content.
std::string HashOf(const Json& pod_template);

}  // namespace etalon::sim
