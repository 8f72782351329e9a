#include "engine/consensus/commit_notices.h"

namespace etalon::consensus {

void CommitNotices::OnEntries(MemberId to, SteadyTime now) {
  Follower& follower = followers_[to];
  follower.busy = now < follower.Due();
  follower.entries_at = now;
  follower.notice.clear();
}

bool CommitNotices::Hold(MemberId to, const std::string& notice, SteadyTime now) {
  Follower& follower = followers_[to];
  follower.notice.clear();
  if (!follower.busy || now >= follower.Due()) return false;
  follower.notice = notice;
  return true;
}

std::vector<std::pair<MemberId, std::string>> CommitNotices::TakeDue(SteadyTime now) {
  std::vector<std::pair<MemberId, std::string>> due;
  for (auto& [member, follower] : followers_) {
    if (!follower.notice.empty() && now >= follower.Due())
      due.emplace_back(member, std::exchange(follower.notice, {}));
  }
  return due;
}

std::optional<SteadyTime> CommitNotices::NextDue() const {
  std::optional<SteadyTime> next;
  for (const auto& [member, follower] : followers_) {
    if (!follower.notice.empty() && (!next || follower.Due() < *next)) next = follower.Due();
  }
  return next;
}

void CommitNotices::Prune() {
  std::erase_if(followers_, [](const auto& entry) { return entry.second.notice.empty(); });
}

}  // namespace etalon::consensus
