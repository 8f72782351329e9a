#include "bench/scenarios/new_replica.h"

#include <fcntl.h>

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <set>
#include <string>
#include <utility>

#include "bench/peers/peer_process.h"
#include "env/posix/fd.h"
#include "launcher/view.h"

namespace etalon::bench {
namespace {

namespace fs = std::filesystem;

constexpr std::chrono::milliseconds kMembersPoll(200);

// Hard links keep the files that a compaction deletes during the copy. Returns their total size.
std::uint64_t LinkFiles(const fs::path& from, const fs::path& to) {
  std::uint64_t bytes = 0;
  int number = 0;
  std::error_code error;
  for (fs::recursive_directory_iterator it(from, error), end; !error && it != end;
       it.increment(error)) {
    const fs::path link = to / std::to_string(++number);
    std::error_code not_linked;  // A directory, or a file that is already gone.
    fs::create_hard_link(it->path(), link, not_linked);
    if (!not_linked) bytes += fs::file_size(link);
  }
  return bytes;
}

// Both the consensus layer and the shard log this event, so snapshots are told apart by their
// index.
int CountSnapshots(const std::string& log_path) {
  constexpr char kDigits[] = "0123456789";
  std::ifstream log(log_path);
  std::set<std::string> indexes;
  for (std::string line; std::getline(log, line);) {
    const std::size_t begin =
        line.find_first_of(kDigits, line.find("index", line.find("snapshot_restored")));
    if (begin == std::string::npos) continue;
    indexes.insert(line.substr(begin, line.find_first_not_of(kDigits, begin) - begin));
  }
  return static_cast<int>(indexes.size());
}

const v1::InfoResponse* PollLeader(View& view) {
  view.Poll();
  if (view.shards().empty()) return nullptr;
  const auto& leader = view.shards().begin()->second.leader;
  return leader ? &*leader : nullptr;
}

}  // namespace

void EvictFiles(const std::string& dir) {
  std::error_code error;
  for (fs::recursive_directory_iterator it(dir, error), end; !error && it != end;
       it.increment(error)) {
    const Fd fd(open(it->path().c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
    posix_fadvise(fd.get(), 0, 0, POSIX_FADV_DONTNEED);
  }
}

Result<double> MeasureCopyRate(const Collection& collection) {
  PeerProcesses scratch;
  const std::string source = scratch.DirOf("source");
  std::error_code error;
  if (!fs::create_directory(source, error)) return Internal("cannot create " + source);
  const std::uint64_t bytes = LinkFiles(collection.dir() + "/storage", source);
  if (bytes == 0) return Internal("cannot link the replica's files into " + source);
  EvictFiles(source);
  const auto begin = std::chrono::steady_clock::now();
  ETALON_RETURN_IF_ERROR(
      scratch.Run("cp",
                  {"/bin/sh", "-c", R"(cp -r --reflink=never "$1" "$2" && sync "$2"/* "$2")", "sh",
                   source, scratch.DirOf("copy")},
                  std::chrono::hours(1)));
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - begin;
  // The pages that cp read are charged to this process, and the storage would use them for free.
  EvictFiles(source);
  return static_cast<double>(bytes) / took.count();
}

Result<CatchUp> AddReplica(Collection& collection, Duration limit) {
  View view(collection.dir());
  std::string replica;
  std::uint64_t committed = 0;
  const auto caught_up = [&] {
    const v1::InfoResponse* leader = PollLeader(view);
    if (leader == nullptr) return false;
    // Under writes a follower is always a little behind, so the previous poll sets the mark.
    const std::uint64_t mark = std::exchange(committed, leader->commit_index());
    for (const v1::MemberProgress& member : leader->progress()) {
      if (member.member() == leader->member() || member.learner() || mark == 0) continue;
      const std::uint64_t index =
          member.has_applied_index() ? member.applied_index() : member.match_index();
      if (index >= mark) replica = member.name();
    }
    return !replica.empty();
  };
  const auto begin = std::chrono::steady_clock::now();
  ETALON_RETURN_IF_ERROR(collection.SetReplicas(3));
  ETALON_RETURN_IF_ERROR(AwaitPeer("a new replica catches up", limit, caught_up, kMembersPoll));
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - begin;
  return CatchUp{took.count(), CountSnapshots(collection.dir() + "/logs/" + replica + ".log")};
}

Status RemoveNewReplicas(Collection& collection, Duration limit) {
  View view(collection.dir());
  const auto alone = [&] {
    const v1::InfoResponse* leader = PollLeader(view);
    const fs::directory_iterator disks(collection.dir() + "/storage");
    return leader != nullptr && leader->members_size() == 1 && std::distance(disks, {}) == 1;
  };
  ETALON_RETURN_IF_ERROR(collection.SetReplicas(1));
  ETALON_RETURN_IF_ERROR(AwaitPeer("the new replicas are removed", limit, alone, kMembersPoll));
  std::error_code ignored;
  for (const auto& disk : fs::directory_iterator(collection.dir() + "/retired", ignored)) {
    fs::remove_all(disk, ignored);
  }
  return OkStatus();
}

}  // namespace etalon::bench
