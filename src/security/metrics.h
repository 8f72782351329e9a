// The Prometheus metrics of a storage's or a router's security state.
#pragma once

#include <cstdint>

#include "common/metrics/samples.h"
#include "etalon/v1/security.pb.h"
#include "security/identity.h"

namespace etalon::security {

// Appends nothing if security is off. `now` is in Unix seconds.
void AppendSecurityFamilies(Role role, const metrics::Labels& subject, const v1::SecurityInfo& info,
                            std::int64_t now, metrics::Families* families);

}  // namespace etalon::security
