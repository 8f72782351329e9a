// Authorization by method. The services check the contents of requests and streams.
#pragma once

#include <string_view>

#include "common/status.h"
#include "security/caller.h"

namespace etalon::security {

// `method` is a path such as "/etalon.v1.Admin/Recover". The error is UNAUTHENTICATED for an
// anonymous caller and PERMISSION_DENIED for others. A method without a rule is open only to
// unrestricted callers.
Status AuthorizeMethod(const Caller& caller, std::string_view method);

// Whether calls of `method` are administrative actions, which are logged with their caller.
bool IsAudited(std::string_view method);

}  // namespace etalon::security
