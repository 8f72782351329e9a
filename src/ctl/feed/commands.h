// The commands of the change feed.
#pragma once

#include <optional>
#include <string>

#include "common/status.h"
#include "ctl/output.h"
#include "ctl/target.h"
#include "etalon/api/v1/store.pb.h"

namespace etalon::ctl {

struct FeedOptions {
  api::v1::WatchRequest request;  // Without the sharding key and the token.
  std::optional<std::string> shard_key;
  std::string token_file;
  bool token_only = false;
  bool confirmed = false;  // Only ResetJournals uses it.
};

// Prints changes until a permanent failure, SIGINT, SIGTERM or the end of the output's reader.
Status WatchChanges(Target& target, const FeedOptions& options);

Status ShowJournals(Target& target, Format format);
Status ResetJournals(Target& target, Format format, bool confirmed);

}  // namespace etalon::ctl
