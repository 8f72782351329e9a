// Writes what calls do to records into the change journal. Both functions require a journal.
#pragma once

#include "engine/bucket/shard_state.h"
#include "engine/bucket/txn.h"
#include "engine/store/keys.h"

namespace etalon::bucket {

// The transaction has the keys and values to store, and is not applied yet.
void JournalTransaction(const Txn& txn, ShardState& state);
void JournalExpiry(const store::DataKeyParts& record, ShardState& state);

}  // namespace etalon::bucket
