#pragma once

#include <memory>
#include <string>
#include <vector>

#include "backup/storages.h"
#include "common/status.h"
#include "common/time.h"
#include "ctl/login.h"
#include "ctl/open_target.h"

namespace etalon::ctl {

struct OpenedStorages {
  std::unique_ptr<backup::Storages> storages;
  std::shared_ptr<Login> login;
};

// Reaches the storages of the collection that `options` names, or else those at `seeds`
// (HOST:PORT). It contacts none of them yet. `timeout` is of requests to routers.
Result<OpenedStorages> OpenStorages(const TargetOptions& options,
                                    const std::vector<std::string>& seeds, Duration timeout);

}  // namespace etalon::ctl
