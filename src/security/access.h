// Authorization by content: the spaces that a call uses, and the kinds of internal messages.
// It applies to callers that security/rules.h has admitted to a method.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/status.h"
#include "etalon/v1/router.pb.h"
#include "security/caller.h"

namespace etalon::security {

// Whether every call on every space is allowed, so that the checks of calls can be skipped.
bool HasAllGrants(const Caller& caller);

// Checks a request to a router's node against the caller's grants. For a stored function it also
// replaces `allowed_spaces`, which the storage enforces. A denial is PERMISSION_DENIED and names
// the user, the space and the grant. Arguments that cannot be parsed are INVALID_ARGUMENT.
Status AuthorizeRequest(const Caller& caller, v1::ClientRequest* request);

struct CallDecision {
  std::uint64_t id = 0;          // ClientCall.id
  Status status = {};            // As from AuthorizeRequest.
  std::string replacement = {};  // If not empty, the call to execute in place of the original.
};

// The same for a serialized v1::ClientCall, which is read in place. Fails with INVALID_ARGUMENT if
// `call` is not one.
Result<CallDecision> AuthorizeSerializedCall(const Caller& caller, std::string_view call);

// Checks a serialized v1::NodeMessage that arrives at a storage on a stream. Storages and routers
// may send only the kinds that their role needs. A message with any other field is denied, even if
// a later field would replace it.
Status AuthorizeMessage(const Caller& caller, std::string_view message);

// The name of the storage that opened a Peer.Pipe stream. `claimed` is from the stream's metadata.
// It counts only if the caller has no name of its own; if it contradicts that name, the result is
// PERMISSION_DENIED.
Result<std::string> PeerName(const Caller& caller, std::string_view claimed);

}  // namespace etalon::security
