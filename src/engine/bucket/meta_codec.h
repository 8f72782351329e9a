// The state beside the records, as bytes: docs/internals/formats.md, "State beside the records".
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/status.h"
#include "engine/bucket/rows.h"
#include "engine/store/keys.h"
#include "etalon/v1/log.pb.h"

namespace etalon::bucket {

std::string HeaderKey();
std::string TopologyKey();
std::string SettingsKey();
std::string AbortedFreezesKey();
std::string EarlierHistoryKey();
std::string RestoreKey();
std::string RestoreSchemaKey();  // Separate, because it may be large and never changes.
std::string BucketPageKey(std::uint32_t page);
std::string OutgoingKey(const TransferId& id);
std::string IncomingKey(const TransferId& id);     // all but the set: it changes with each chunk
std::string IncomingSetKey(const TransferId& id);  // the set: it may be large and never changes
std::string ForwardKey(const TransferId& id, LogIndex entry);  // See forward_journal.h.
std::string SplitKey(std::string_view task);

// [begin, end) of all keys of one kind, in the order of their numbers.
store::KeyRange BucketPageKeys();
store::KeyRange OutgoingKeys();
store::KeyRange IncomingKeys();
store::KeyRange SplitKeys();
// All keys of the state, those of request IDs (request_ids.h) too.
store::KeyRange StateKeys();

v1::Row ToProto(std::uint32_t bucket, const Row& row);
v1::Marks ToProto(std::uint32_t bucket, const Marks& marks);
v1::OutgoingTransfer ToProto(const Outgoing& transfer);
v1::IncomingTransfer ProgressToProto(const Incoming& transfer);  // all but the set
v1::IncomingTransfer SetToProto(const Incoming& transfer);       // nothing but the set
v1::CopyPosition ToProto(const CopyPosition& position);
v1::HistoryDigest ToProto(const History& history);
v1::SplitTask ToProto(const SplitTask& task);

Row FromProto(const v1::Row& row);
Marks FromProto(const v1::Marks& marks);
Outgoing FromProto(const v1::OutgoingTransfer& transfer);
Incoming FromProto(const v1::IncomingTransfer& progress, const v1::IncomingTransfer& set);
CopyPosition FromProto(const v1::CopyPosition& position);
History FromProto(const v1::HistoryDigest& history);
SplitTask FromProto(const v1::SplitTask& task);

}  // namespace etalon::bucket
