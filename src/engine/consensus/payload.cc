#include "engine/consensus/payload.h"

#include <google/protobuf/io/coded_stream.h>

#include <cstdint>

#include "proto/elements.h"

namespace etalon::consensus {

PayloadHeader PeekPayload(std::string_view payload) {
  // An eraftpb.Message begins with four varint fields, of which these are the first and the last.
  constexpr std::uint32_t kTypeTag = 1U << 3U, kTermTag = 4U << 3U;
  constexpr std::uint64_t kMsgAppend = 3, kMsgSnapshot = 7, kMsgHeartbeat = 8;
  constexpr std::uint64_t kMsgRequestVote = 5, kMsgRequestPreVote = 17;
  PayloadHeader header;
  if (!payload.starts_with(kRaftPayload)) return header;
  google::protobuf::io::CodedInputStream in(
      reinterpret_cast<const std::uint8_t*>(payload.data()) + 1,
      static_cast<int>(payload.size()) - 1);
  for (int field = 0; field < 4; ++field) {
    const std::uint32_t tag = in.ReadTag();
    std::uint64_t value = 0;
    if (tag == 0 || tag > kTermTag || !in.ReadVarint64(&value)) break;
    if (tag == kTermTag) header.term = Term(value);
    if (tag != kTypeTag) continue;
    header.heartbeat = value == kMsgHeartbeat;
    header.append = value == kMsgAppend;
    header.campaign = value == kMsgRequestVote || value == kMsgRequestPreVote;
    header.from_leader = header.heartbeat || header.append || value == kMsgSnapshot;
  }
  return header;
}

std::vector<Entry> EntriesOf(const v1::LogHandoff& message) {
  std::vector<Entry> entries;
  LogIndex index(message.after());
  for (const v1::LogHandoff::Entry& entry : message.entries()) {
    index = index.Next();
    const EntryKind kind = entry.kind() == 0 ? EntryKind::kCommands : EntryKind::kMembers;
    entries.push_back({index, Term(entry.term()), kind, entry.data()});
  }
  return entries;
}

void ForEachAppended(std::string_view payload, const std::function<void(const Entry&)>& visit) {
  // These are field numbers of eraftpb.Message and eraftpb.Entry.
  constexpr std::uint32_t kEntries = 7, kType = 1, kTerm = 2, kIndex = 3, kData = 4;
  if (payload.starts_with(kHandoffPayload)) {
    v1::LogHandoff message;
    if (!message.ParseFromArray(payload.data() + 1, static_cast<int>(payload.size()) - 1)) return;
    for (const Entry& entry : EntriesOf(message)) visit(entry);
  }
  if (!PeekPayload(payload).append) return;
  // Raft rejects a malformed message as a whole.
  (void)ForEachElement(payload.substr(1), kEntries, [&](std::string_view bytes) {
    using protozero::pbf_wire_type;
    using protozero::tag_and_type;
    Entry entry{};
    for (protozero::pbf_reader fields(bytes.data(), bytes.size()); fields.next();) {
      switch (fields.tag_and_type()) {
        case tag_and_type(kType, pbf_wire_type::varint):
          entry.kind = fields.get_uint64() == 0 ? EntryKind::kCommands : EntryKind::kMembers;
          break;
        case tag_and_type(kTerm, pbf_wire_type::varint):
          entry.term = Term(fields.get_uint64());
          break;
        case tag_and_type(kIndex, pbf_wire_type::varint):
          entry.index = LogIndex(fields.get_uint64());
          break;
        case tag_and_type(kData, pbf_wire_type::length_delimited): {
          const protozero::data_view data = fields.get_view();
          entry.data = {data.data(), data.size()};
          break;
        }
        default:
          fields.skip();
      }
    }
    visit(entry);
  });
}

}  // namespace etalon::consensus
