#include "backup/salvage/log_repair.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <utility>

#include "common/crc32c.h"
#include "common/recovery_terms.h"
#include "etalon/v1/replication.pb.h"

namespace etalon::backup {
namespace {

// It has no entries if the replica has none after that one. `last_index` and `last_term` are those
// of the replica's log.
Result<v1::LogHandoff> ReadLogAfter(const SalvageCall& call, std::size_t replica, LogEntryId after,
                                    std::uint32_t bytes) {
  v1::SalvageRequest request;
  request.set_read_log(true);
  request.set_index(after.index);
  request.set_term(after.term);
  request.set_page_bytes(bytes);
  ETALON_ASSIGN_OR_RETURN(const v1::SalvageResponse page, call(replica, request));
  v1::LogHandoff slice;
  if (!slice.ParseFromString(page.payload())) slice.Clear();
  slice.set_last_index(page.last_index());
  slice.set_last_term(page.last_term());
  return slice;
}

// Members on older disks can use an index and a term again. Entries carry the time, so those of
// another history differ. Returns false if either replica cannot show the entry.
Result<bool> DiffersAt(const SalvageCall& call, std::size_t one, std::size_t other,
                       LogEntryId entry) {
  const LogEntryId before{entry.term, entry.index - 1};
  ETALON_ASSIGN_OR_RETURN(const v1::LogHandoff ours, ReadLogAfter(call, one, before, 1));
  ETALON_ASSIGN_OR_RETURN(const v1::LogHandoff theirs, ReadLogAfter(call, other, before, 1));
  return !ours.entries().empty() && !theirs.entries().empty() &&
         ours.entries(0).data() != theirs.entries(0).data();
}

// The log of a running replica may grow without end, and a forced recovery changes the members
// without an entry.
void DropUnusableEntries(const SalvageReplica& donor, v1::LogHandoff* slice) {
  const std::uint64_t end = donor.info.integrity().offline()
                                ? std::numeric_limits<std::uint64_t>::max()
                                : std::max(donor.pin.last_index(), donor.info.last_index());
  while (
      !slice->entries().empty() &&
      (slice->after() + static_cast<std::uint64_t>(slice->entries_size()) > end ||
       RecoveryLiesBetween(Term(slice->after_term()), Term(slice->entries().rbegin()->term())))) {
    slice->mutable_entries()->RemoveLast();
  }
}

// A deposed leader may have entries that were replaced, so the most up-to-date log is chosen, as in
// an election.
Result<v1::LogHandoff> ReadNextEntries(const std::vector<SalvageReplica>& replicas,
                                       const std::vector<std::size_t>& donors, LogEntryId last,
                                       const SalvageCall& call) {
  const auto end_of = [](const v1::LogHandoff& slice) {
    return LogEntryId{slice.last_term(), slice.last_index()};
  };
  v1::LogHandoff best;
  for (const std::size_t donor : donors) {
    ETALON_ASSIGN_OR_RETURN(v1::LogHandoff slice, ReadLogAfter(call, donor, last, 0));
    DropUnusableEntries(replicas[donor], &slice);
    if (!slice.entries().empty() && end_of(slice) > end_of(best)) best = std::move(slice);
  }
  return best;
}

}  // namespace

Result<bool> RepairLog(std::vector<SalvageReplica>& replicas, std::size_t target,
                       const SalvageCall& call) {
  SalvageReplica& damaged = replicas[target];
  if (damaged.info.integrity().lost_log().empty() || damaged.pin.pinned_index() == 0 ||
      damaged.diverged()) {
    return false;
  }
  std::vector<std::size_t> donors;
  for (std::size_t i = 0; i < replicas.size(); ++i) {
    if (i == target || replicas[i].diverged()) continue;
    ETALON_ASSIGN_OR_RETURN(const bool differs,
                            DiffersAt(call, target, i, LastEntryOf(damaged.pin)));
    if (!differs) donors.push_back(i);
  }
  for (bool grown = false;; grown = true) {
    ETALON_ASSIGN_OR_RETURN(const v1::LogHandoff slice,
                            ReadNextEntries(replicas, donors, LastEntryOf(damaged.pin), call));
    if (slice.entries().empty()) return grown;
    v1::SalvageRequest request;
    request.set_extend_log(slice.SerializeAsString());
    request.set_extend_log_crc(Crc32c(request.extend_log()));
    ETALON_ASSIGN_OR_RETURN(v1::SalvageResponse pin, call(target, request));
    if (pin.last_index() <= damaged.pin.last_index()) return grown;
    damaged.pin = std::move(pin);
  }
}

}  // namespace etalon::backup
