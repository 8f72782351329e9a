#include "sim/checkers/log_watch.h"

#include <algorithm>
#include <optional>

namespace etalon::sim {

std::string LogWatch::Check(int shard, const NodeName& name, const storage::Shard& now,
                            LogIndex before) {
  Committed& committed = shards_[shard];
  const LogIndex applied = now.state().applied_index();
  if (committed.terms.size() <= applied.value()) committed.terms.resize(applied.value() + 1);
  // A replica that started again has gone back to its checkpoint.
  for (LogIndex i = std::min(before.Next(), applied); i <= applied; i = i.Next()) {
    const std::optional<Term> term = now.log().TermAt(i);
    if (!term) continue;  // it came with a snapshot
    Term& first = committed.terms[i.value()];
    if (first && first != *term) {
      return name + " has applied entry " + std::to_string(i.value()) + " of term " +
             std::to_string(term->value()) + ", which was of term " + std::to_string(first.value());
    }
    first = *term;
  }
  if (!now.is_leader()) return "";
  const auto leader = committed.leaders.try_emplace(now.state().applied_term(), name).first;
  if (leader->second == name) return "";
  return name + " and " + leader->second + " lead in term " + std::to_string(leader->first.value());
}

}  // namespace etalon::sim
