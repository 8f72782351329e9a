// The names under which the status, etalonctl and the metrics show what limits a move.
#pragma once

#include "etalon/v1/admin.pb.h"

namespace etalon {

inline const char* MoveLimitName(v1::MoveStatus::Limit limit) {
  switch (limit) {
    case v1::MoveStatus::NOTHING:
      return "Nothing";
    case v1::MoveStatus::CALLS:
      return "Calls";
    case v1::MoveStatus::RATE_LIMIT:
      return "RateLimit";
    case v1::MoveStatus::REPLICA:
      return "Replica";
    case v1::MoveStatus::TARGET:
      return "Target";
    default:
      return "Unknown";  // A later version may know more.
  }
}

}  // namespace etalon
