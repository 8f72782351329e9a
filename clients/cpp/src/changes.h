// Builds the parts of requests that Client and Transaction share.
#pragma once

#include <string>
#include <utility>

#include "etalon/client.h"

namespace etalon::client::internal {

// `Step` is a condition, a mutation or a change.
template <class Step>
Step* Named(Step* step, std::string space, std::string key) {
  step->set_space(std::move(space));
  step->set_key(std::move(key));
  return step;
}

api::v1::KeyRange ToProto(const KeyRange& range);

}  // namespace etalon::client::internal
