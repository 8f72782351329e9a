#include "env/sim/platter.h"

#include <algorithm>

#include "common/check.h"
#include "env/disk.h"

namespace etalon::sim {

namespace {

constexpr std::uint64_t kSector = 512;

}  // namespace

// ---- files --------------------------------------------------------------------------------------

void Platter::File::Write(std::uint64_t offset, std::string bytes) {
  Make({.offset = offset, .bytes = std::move(bytes)});
}
void Platter::File::Resize(std::uint64_t size) { Make({.resize = true, .offset = size}); }
void Platter::File::Reserve(std::uint64_t size) {
  Make({.resize = true, .offset = size, .shrink = false});
}

void Platter::File::Make(Change change) {
  Apply(change, &content_);
  unsynced_.push_back(std::move(change));
}

void Platter::File::Apply(const Change& change, std::string* content) {
  if (change.resize) {
    if (change.shrink || change.offset > content->size()) content->resize(change.offset);
    return;
  }
  if (content->size() < change.offset + change.bytes.size())
    content->resize(change.offset + change.bytes.size());
  content->replace(change.offset, change.bytes.size(), change.bytes);
}

void Platter::File::Sync() {
  for (const Change& change : unsynced_) Apply(change, &durable_);
  unsynced_.clear();
}

void Platter::File::FlipBit(std::uint64_t offset, unsigned bit) {
  ETALON_CHECK(offset < content_.size() && offset < durable_.size(), "a bit outside of the file");
  const char mask = static_cast<char>(1u << (bit % 8));
  content_[offset] = static_cast<char>(content_[offset] ^ mask);
  durable_[offset] = static_cast<char>(durable_[offset] ^ mask);
}

// ---- names --------------------------------------------------------------------------------------

std::string Platter::ParentOf(std::string_view path) { return std::string(etalon::ParentOf(path)); }

bool Platter::IsDir(std::string_view path) const {
  if (path.empty()) return true;
  const auto it = names_.find(std::string(path));
  return it != names_.end() && !it->second;
}

bool Platter::IsBelow(std::string_view path, std::string_view dir) {
  return dir.empty() ||
         (path.size() > dir.size() && path.starts_with(dir) && path[dir.size()] == '/');
}

void Platter::Link(const std::string& path, FileRef file) {
  Make({ParentOf(path), {{path, std::move(file)}}});
}

void Platter::Unlink(const std::string& path, const std::string& dir) {
  Make({dir, {{path, std::nullopt}}});
}

void Platter::Rename(const std::string& from, const std::string& to) {
  NameChange change{ParentOf(to), {{from, std::nullopt}, {to, names_.at(from)}}};
  for (const auto& [path, file] : names_) {
    if (!IsBelow(path, from)) continue;
    change.becomes.push_back({path, std::nullopt});
    change.becomes.push_back({to + path.substr(from.size()), file});
  }
  Make(std::move(change));
}

void Platter::Make(NameChange change) {
  // Changes are recorded by path. Those in a former directory of the same name must become durable
  // before the new directory does, or they would be applied to it.
  for (const auto& [path, file] : change.becomes) {
    const bool makes_directory = file.has_value() && *file == nullptr;
    if (!makes_directory) continue;
    for (NameChange& earlier : unsynced_names_) {
      if (earlier.dir == path) earlier.dir = change.dir;
    }
  }
  Apply(change, &names_);
  unsynced_names_.push_back(std::move(change));
}

void Platter::Apply(const NameChange& change, Names* names) {
  for (const auto& [path, file] : change.becomes) {
    if (file) {
      (*names)[path] = *file;
    } else {
      names->erase(path);
    }
  }
}

void Platter::SyncDir(const std::string& dir) {
  std::vector<NameChange> rest;
  for (NameChange& change : unsynced_names_) {
    if (change.dir == dir) {
      Apply(change, &durable_names_);
    } else {
      rest.push_back(std::move(change));
    }
  }
  unsynced_names_ = std::move(rest);
}

void Platter::Place(const std::string& path, FileRef file) {
  names_[path] = file;
  durable_names_[path] = std::move(file);
}

void Platter::Erase(const std::string& path) {
  names_.erase(path);
  durable_names_.erase(path);
}

void Platter::Wipe() {
  names_.clear();
  durable_names_.clear();
  unsynced_names_.clear();
}

// ---- the power goes -----------------------------------------------------------------------------

void Platter::LosePower(Random& random) {
  std::map<std::string, std::size_t> happened;  // how many of a directory's changes did
  for (const NameChange& change : unsynced_names_) ++happened[change.dir];
  for (auto& [dir, count] : happened) {
    const std::size_t all = count;
    count = random.Chance(1, 3) ? all : random.Below(all + 1);
    undone_ += all - count;
  }
  for (const NameChange& change : unsynced_names_) {
    std::size_t& left = happened[change.dir];
    if (left == 0) continue;
    --left;
    Apply(change, &durable_names_);
  }
  unsynced_names_.clear();
  names_.clear();
  for (const auto& [path, file] : durable_names_) {
    if (IsDir(ParentOf(path))) names_.emplace(path, file);  // parents come first in this order
  }
  durable_names_ = names_;
  for (const auto& [path, file] : names_) {
    if (file) Settle(*file, random);
  }
}

void Platter::Settle(File& file, Random& random) {
  const std::vector<File::Change> changes = std::move(file.unsynced_);
  file.unsynced_.clear();
  enum class Fate : unsigned char { kLost, kKept, kPrefix, kEach };
  const auto fate = static_cast<Fate>(random.Below(4));
  const std::size_t whole = random.Below(changes.size() + 1);
  std::size_t i = 0;
  for (const File::Change& change : changes) {
    const std::size_t nth = i++;
    switch (fate) {
      case Fate::kLost:
        break;
      case Fate::kKept:
        File::Apply(change, &file.durable_);
        break;
      case Fate::kPrefix:
        if (nth < whole) File::Apply(change, &file.durable_);
        if (nth == whole) file.durable_ = Tear(std::move(file.durable_), change, random);
        break;
      case Fate::kEach:
        switch (random.Below(3)) {
          case 0:
            break;
          case 1:
            File::Apply(change, &file.durable_);
            break;
          default:
            file.durable_ = Tear(std::move(file.durable_), change, random);
        }
        break;
    }
  }
  file.content_ = file.durable_;
}

std::string Platter::Tear(std::string before, const File::Change& change, Random& random) {
  if (change.resize || change.bytes.size() < 2) return before;
  ++torn_;
  if (random.Chance(1, 2)) {
    const std::size_t cut = random.Between(1, change.bytes.size() - 1);
    File::Apply({.offset = change.offset, .bytes = change.bytes.substr(0, cut)}, &before);
    return before;
  }
  const std::uint64_t end = change.offset + change.bytes.size();
  for (std::uint64_t from = change.offset; from < end;) {
    const std::uint64_t to = std::min(end, (from / kSector + 1) * kSector);
    if (random.Chance(1, 2)) {
      File::Apply({.offset = from, .bytes = change.bytes.substr(from - change.offset, to - from)},
                  &before);
    }
    from = to;
  }
  return before;
}

}  // namespace etalon::sim
