// How the operator's loop exchanges facts with the code that keeps certificates and users.
#pragma once

#include <memory>

#include "operator/manifest/collection_spec.h"
#include "operator/plan/observed.h"
#include "operator/plan/security_status.h"

namespace etalon::controller {

class SecurityDriver {
 public:
  virtual ~SecurityDriver() = default;

  // Called at the start of each round with what the platform has observed. Returns null while the
  // Secrets are being read for the first time, and the round is then skipped.
  virtual std::shared_ptr<const SecurityStatus> Observe(const CollectionSpec& spec,
                                                        const Observed& seen) = 0;
  // Called at the end of a round with the storages that need a certificate.
  virtual void Expect(ReplicasByShard replicas) = 0;
};

}  // namespace etalon::controller
