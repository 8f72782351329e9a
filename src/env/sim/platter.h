// The files of a disk, in memory, and what is left of them when the power goes.
//
// What a loss of power does (each choice is drawn anew, per file and per directory):
// * file data since the last sync of the file: all lost; all kept; a prefix of the writes, the last
//   of them cut at a random byte; or each write by itself lost, kept, cut, or kept in some 512-byte
//   sectors only. Sizes likewise.
// * names (makes, links, renames, removals) since the last sync of their directory: a prefix of
//   them happened. A rename from one directory to another counts to the one it goes to.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/random.h"

namespace etalon::sim {

class Platter {
 public:
  // The bytes of a file, whatever its names.
  class File {
   public:
    File() = default;
    explicit File(std::string durable) : content_(durable), durable_(std::move(durable)) {}

    const std::string& content() const { return content_; }
    std::uint64_t durable_size() const { return durable_.size(); }
    void Write(std::uint64_t offset, std::string bytes);
    void Resize(std::uint64_t size);
    void Reserve(std::uint64_t size);  // never shrinks it
    void Sync();
    // A sync that fails: what is not durable can be read until the power goes, and no later sync is
    // about it. Kernels forget what they could not write back; only writing it again helps.
    void FailSync() { unsynced_.clear(); }
    void FlipBit(std::uint64_t offset, unsigned bit);  // for good

   private:
    friend class Platter;
    // A write (offset, bytes), or a change of size when `resize`.
    struct Change {
      bool resize = false;
      std::uint64_t offset = 0;  // or the size
      std::string bytes = {};
      bool shrink = true;  // of a resize: false = only ever larger
    };
    void Make(Change change);
    static void Apply(const Change& change, std::string* content);

    std::string content_;
    std::string durable_;
    std::vector<Change> unsynced_;
  };
  using FileRef = std::shared_ptr<File>;
  // By path; null: a directory. The root has no entry.
  using Names = std::map<std::string, FileRef>;

  const Names& names() const { return names_; }
  bool IsDir(std::string_view path) const;
  static bool IsBelow(std::string_view path, std::string_view dir);

  // Changes of names, each atomic. Whether they can be made the caller knows.
  // A new file, one more name of a file, or a directory (null).
  void Link(const std::string& path, FileRef file);
  void Unlink(const std::string& path) { Unlink(path, ParentOf(path)); }
  // Counts to the directory `dir`, as the removal of a whole tree does.
  void Unlink(const std::string& path, const std::string& dir);
  // With all below it.
  void Rename(const std::string& from, const std::string& to);
  void SyncDir(const std::string& dir);

  // Durable at once, whatever else was not synced.
  void Place(const std::string& path, FileRef file);
  void Erase(const std::string& path);
  void Wipe();

  void LosePower(Random& random);
  std::uint64_t torn() const { return torn_; }      // writes that were kept in part
  std::uint64_t undone() const { return undone_; }  // changes of names that were taken back

 private:
  struct NameChange {
    std::string dir;  // a sync of it makes the change durable
    std::vector<std::pair<std::string, std::optional<FileRef>>> becomes;  // nullopt: nothing
  };

  static std::string ParentOf(std::string_view path);
  static void Apply(const NameChange& change, Names* names);
  void Make(NameChange change);
  void Settle(File& file, Random& random);
  std::string Tear(std::string before, const File::Change& change, Random& random);

  Names names_;
  Names durable_names_;
  std::vector<NameChange> unsynced_names_;
  std::uint64_t torn_ = 0;
  std::uint64_t undone_ = 0;
};

}  // namespace etalon::sim
