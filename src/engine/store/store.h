// The ordered key-value store of one replica: what its log has been applied to.
//
// Keys are compared as unsigned bytes; keys and values may hold any bytes and may be empty.
//
// Durability. A Write is visible at once and durable only later. After a crash the store holds
// exactly the first n Writes, whole and in their order, for some n: at least all that were made
// before the call of the last Checkpoint whose `done` reported success, possibly more, never a part
// of a batch, never a hole. So an owner that puts the index of what it applied into the same batch
// as the effects reads after a restart where to go on.
//
// Tables. Batch::AddTable is the exception to both rules. Its records become visible later (see
// AwaitTables), and may become durable before earlier Writes do. The owner must therefore ignore
// them until then, and after a crash until it has added the table again. Earlier changes to their
// keys, range deletions included, must be in a completed Checkpoint, and the keys must have no
// other values. Snapshots from before that Checkpoint never see the records. The file must stay
// until a later Checkpoint has completed.
//
// Threads: everything on the node's core executor, except that a job of the disk's ReadPool may
// read a Snapshot. Iterators that a job creates may be destroyed in it while the snapshot lives;
// the snapshot itself is destroyed on the core executor.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/status.h"
#include "common/unique_function.h"
#include "engine/store/batch.h"

namespace etalon::store {

// How a read may use the disk. A store that holds everything in memory treats all alike.
enum class ReadMode : unsigned char {
  kBlocking,  // Waits for the disk.
  kCached,    // Fails with WouldBlock() instead of waiting or of skipping very many deleted keys.
  kBulk,      // Waits for the disk, reads ahead, and avoids displacing cached data.
};

// The failure of a kCached read that needs the disk. It says nothing about the store's health.
inline Status WouldBlock() { return Unavailable(Reason::kNone, "not cached"); }
inline bool IsWouldBlock(const Status& status) { return status.code() == Code::kUnavailable; }

// Walks the keys of a range in ascending order. Sees the moment its snapshot was taken, and may
// outlive the snapshot.
//
// After a failed read Valid() is false and status() says why; so a loop over Valid() is complete
// only if status() is ok after it.
class Iterator {
 public:
  virtual ~Iterator() = default;
  virtual bool Valid() const = 0;
  // Only while Valid(). The views stay good until the next Next or Seek.
  virtual std::string_view key() const = 0;
  virtual std::string_view value() const = 0;
  // Only while Valid().
  virtual void Next() = 0;
  // To the first key of the range at or after `key`; a key before the range leads to the start of
  // the range.
  virtual void Seek(std::string_view key) = 0;
  virtual Status status() const = 0;
  // How many deleted keys it has stepped over so far, if the store counts them.
  virtual std::uint64_t skipped() const { return 0; }
};

// The store as it was when the snapshot was taken, whatever is written, deleted or replaced
// afterwards. It may outlive its Store (what it reads stays on the disk until then, and its
// directory cannot be opened again before).
class Snapshot {
 public:
  virtual ~Snapshot() = default;
  // nullopt: no such key.
  virtual Result<std::optional<std::string>> Get(std::string_view key) const = 0;
  // Over [begin, end), standing on the first key. An empty `end` means no end.
  virtual std::unique_ptr<Iterator> NewIterator(std::string_view begin,
                                                std::string_view end) const = 0;

  // The same two in a given mode. The ones above are kBlocking.
  virtual Result<std::optional<std::string>> Read(std::string_view key, ReadMode /*mode*/) const {
    return Get(key);
  }
  virtual std::unique_ptr<Iterator> Iterate(std::string_view begin, std::string_view end,
                                            ReadMode /*mode*/) const {
    return NewIterator(begin, end);
  }
  // Over [begin, end) in descending order, standing on the last key. `end` is not empty. Its Seek
  // goes to the last key of the range that is before the given one.
  virtual std::unique_ptr<Iterator> IterateReverse(std::string_view begin, std::string_view end,
                                                   ReadMode mode) const = 0;
};

// Errors of every function:
//   RESOURCE_EXHAUSTED/DISK_FULL
//     nothing is lost; free space, then the next Checkpoint heals the store
//   DATA_LOSS/CORRUPT
//     bytes on the disk are wrong, missing or unreadable: see Damage
//   INTERNAL
//     the operating system refused a write: the process must end and start again
class Store {
 public:
  using Done = UniqueFunction<void(Status)>;

  virtual ~Store() = default;

  // All of `batch` or nothing. On success the batch is empty; on failure it is unchanged, and so is
  // the store: the owner may try the *same* batch again later, and must not go on with a later one.
  // Besides the errors above: RESOURCE_EXHAUSTED/OVERLOADED when the disk does not keep up; Health
  // says so before it comes to that. Never waits for the disk.
  virtual Status Write(Batch&& batch) = 0;

  // nullopt: no such key.
  virtual Result<std::optional<std::string>> Get(std::string_view key) const = 0;

  // The same in a given mode. Get is kBlocking.
  virtual Result<std::optional<std::string>> Read(std::string_view key, ReadMode /*mode*/) const {
    return Get(key);
  }

  // Cheap. Delays the release of what is deleted while it lives.
  virtual std::unique_ptr<Snapshot> NewSnapshot() const = 0;

  // Makes everything written before this call durable. Calls made while one runs share the next
  // run. `done` is called later, never from within; it is dropped if the Store ends first. After a
  // failure the store goes on. While the disk does not keep up it waits, and takes no room from
  // Write.
  virtual void Checkpoint(Done done) = 0;

  // Takes a checkpoint, and then removes from the store's files every key and value in [begin, end)
  // that was deleted or overwritten before this call. An empty `end` means no end. It waits for the
  // snapshots and iterators that could read them, but not for exports. `done` is as for Checkpoint.
  // The default suits a store whose checkpoint replaces all of its files.
  virtual void Purge(std::string_view /*begin*/, std::string_view /*end*/, Done done) {
    Checkpoint(std::move(done));
  }
  // What the oldest Purge is doing or waiting for, for people.
  virtual std::string PurgeActivity() const { return "a checkpoint"; }

  // Calls `done` once the tables that were added so far are visible, from within if they already
  // are. A failure shows in Health, and each Checkpoint tries again. Dropped if the Store ends.
  virtual void AwaitTables(UniqueFunction<void()> done) { done(); }

  // Bytes that [begin, end) takes, roughly: what was written lately or deleted lately may be
  // counted or not. An empty `end` means no end.
  virtual std::uint64_t ApproximateBytes(std::string_view begin, std::string_view end) const = 0;

  // Estimates how much of ApproximateBytes belongs to deleted ranges of records. It reads no file.
  virtual std::uint64_t GarbageBytes() const { return 0; }

  // What the next Write or Checkpoint would meet, without doing it: ok, or the last failure that is
  // not healed yet. A failed read is not part of it: see Damage.
  // RESOURCE_EXHAUSTED/OVERLOADED comes early: there is room left for writes that can no longer be
  // refused, and an owner that begins no others never sees Write fail. Cheap: for every call.
  virtual Status Health() const = 0;

  // Ok, or the DATA_LOSS of the first read that failed since the store was opened or ForgetDamage
  // was called. Reads of snapshots, iterators, compactions and Verify count too. A damaged store
  // goes on reading its other blocks, and takes writes for as long as it can. Cheap.
  virtual Status Damage() const { return OkStatus(); }
  // The owner has verified all files since the failure, so the store resumes its background work.
  virtual void ForgetDamage() {}

  // Reads the next part of the store's files from the disk, past all caches, and checks it. An
  // empty `cursor` begins a pass, and a cursor stays valid across restarts. A part has about
  // `max_bytes`. `done` is called later, and is dropped if the Store ends first.
  struct Verified {
    std::string cursor;  // Continues after this part, also if it is damaged. Empty after the last.
    std::uint64_t bytes = 0;
    Status damage;  // Ok, or the DATA_LOSS of this part.
  };
  virtual void Verify(std::string /*cursor*/, std::uint64_t /*max_bytes*/,
                      UniqueFunction<void(Result<Verified>)> done) {
    done(Verified());
  }

  // How far background work has fallen behind: 0 if it keeps up, and 1 where Health reports
  // OVERLOADED. The owner delays writes in proportion. Cheap: for every call.
  virtual double Pressure() const { return 0; }

  // The free space below which the owner rejects writes, until twice as much is free. Background
  // work keeps out of the reserve where it can, and leaves a quarter of it to deletes. With less
  // than twice the reserve, it frees the space of deleted records, even if that rewrites the store.
  virtual void SetReserve(std::uint64_t /*bytes*/) {}

  // Memory that snapshots cost because each has its own version of the index of recent writes. It
  // grows with every write between two snapshots. Cheap.
  virtual std::uint64_t SnapshotIndexBytes() const { return 0; }

  // Measurements by name, for metrics.
  virtual std::map<std::string, double> Gauges() const { return {}; }

  // Takes a checkpoint and then fills `dir`, which must not exist, with hard links or copies of its
  // files. StoreFactory::Open accepts a copy of that directory as kExisting. It holds a prefix of
  // the Writes that includes all before this call. The files are durable and never change, and the
  // caller removes them. UNIMPLEMENTED if this kind of store has no such files; only then is `done`
  // called from within.
  virtual void Export(std::string_view /*dir*/, Done done) {
    done(Status(Code::kUnimplemented, Reason::kNone, "this store cannot export its files"));
  }

  // Ends the use of the store: no `done` is called any more, and only the destructor may follow.
  // Returns the part of the destructor that waits for the disk, as a job for the ReadPool that the
  // store must outlive. Null if the destructor never waits.
  virtual UniqueFunction<void()> Close() { return nullptr; }
};

enum class OpenMode : unsigned char {
  kExisting,  // DATA_LOSS if no checkpoint was ever completed there
  kFresh,     // the directory exists and is empty
};

// Opens the stores of one kind. A directory is relative to the root of the node's disk.
class StoreFactory {
 public:
  virtual ~StoreFactory() = default;
  virtual Result<std::unique_ptr<Store>> Open(std::string_view dir, OpenMode mode) = 0;
};

}  // namespace etalon::store
