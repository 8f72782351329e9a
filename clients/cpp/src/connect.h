// Checks the addresses and options of a new client, and reads its Secret.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "dispatcher.h"

namespace etalon::client::internal {

// Takes the arguments of Client::Connect, and fails as it does.
Result<std::shared_ptr<Dispatcher>> OpenDispatcher(const std::vector<std::string>& addresses,
                                                   Options options);

}  // namespace etalon::client::internal
