#pragma once

#include <functional>
#include <memory>
#include <mutex>

#include "common/logger.h"
#include "common/metrics/http_endpoint.h"
#include "common/status.h"
#include "env/clock.h"
#include "etalon/v1/admin.pb.h"
#include "etalon/v1/security.pb.h"
#include "sidecar/storage_families.h"

namespace etalon::sidecar {

// Shows one storage over HTTP. However many scrapes there are, the storage is asked once a second
// at most: who comes within a second of an answer, or while it is awaited, gets the same one.
//
// Threads: any.
class Exporter {
 public:
  using Ask = std::function<Result<v1::InfoResponse>()>;  // waits, for a bounded time
  using AskSecurity = std::function<Result<v1::SecurityInfo>()>;

  // What is empty in `identity` is taken from what the storage says, and kept while it is away.
  // `ask_security` is empty if security is off.
  Exporter(const Clock& clock, Logger& log, Identity identity, Ask ask,
           AskSecurity ask_security = nullptr);

  metrics::Families Families();  // for /metrics
  metrics::Page Status();        // JSON; 503 while the storage does not answer

 private:
  struct Answer {
    Result<v1::InfoResponse> info;
    Identity identity;
    v1::SecurityInfo security;
  };
  std::shared_ptr<const Answer> Latest();
  Identity Named(const v1::InfoResponse& info) const;

  const Clock& clock_;
  Logger& log_;
  const Identity given_;
  const Ask ask_;
  const AskSecurity ask_security_;
  std::mutex mutex_;  // held while the storage is asked
  SteadyTime answered_;
  std::shared_ptr<const Answer> answer_;
};

}  // namespace etalon::sidecar
