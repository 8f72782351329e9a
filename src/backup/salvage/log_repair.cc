#include "backup/salvage/log_repair.h"

#include <utility>

namespace etalon::backup {
namespace {

// A deposed leader may have entries that were replaced, so the most up-to-date log is chosen, as in
// an election. The payload is empty if no replica has an entry after the target's last one.
Result<v1::SalvageResponse> ReadNextEntries(const std::vector<SalvageReplica>& replicas,
                                            std::size_t target, const SalvageCall& call) {
  const LogEntryId last = LastEntryOf(replicas[target].pin);
  v1::SalvageRequest request;
  request.set_read_log(true);
  request.set_index(last.index);
  request.set_term(last.term);
  v1::SalvageResponse best;
  for (std::size_t i = 0; i < replicas.size(); ++i) {
    // The log of a running replica may grow without end.
    const bool passed = !replicas[i].info.integrity().offline() &&
                        replicas[i].pin.last_index() <= last.index;
    if (i == target || passed) continue;
    ETALON_ASSIGN_OR_RETURN(v1::SalvageResponse page, call(i, request));
    if (LastEntryOf(page) > LastEntryOf(best)) best = std::move(page);
  }
  return best;
}

}  // namespace

Result<bool> RepairLog(std::vector<SalvageReplica>& replicas, std::size_t target,
                       const SalvageCall& call) {
  for (bool grown = false;; grown = true) {
    ETALON_ASSIGN_OR_RETURN(v1::SalvageResponse page, ReadNextEntries(replicas, target, call));
    if (page.payload().empty()) return grown;
    v1::SalvageRequest request;
    request.set_extend_log_crc(page.crc());
    request.set_extend_log(std::move(*page.mutable_payload()));
    ETALON_ASSIGN_OR_RETURN(v1::SalvageResponse pin, call(target, request));
    if (pin.last_index() <= replicas[target].pin.last_index()) return grown;
    replicas[target].pin = std::move(pin);
  }
}

}  // namespace etalon::backup
