// The generations of one replica's store. A snapshot from another replica is received into a fresh
// generation beside the current one and takes its place in one step; until then the current one
// serves.
//
//   <dir>/CURRENT      name and CRC of the current generation (docs/internals/formats.md,
//   "Generations") <dir>/<name>/      one generation
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"
#include "common/unique_function.h"
#include "engine/store/store.h"
#include "engine/store/tree_remover.h"
#include "env/disk.h"
#include "env/task_scope.h"

namespace etalon::store {

// Crash safety: whatever the moment, Open finds the old or the new current generation, whole. A
// generation becomes current only with a completed checkpoint in it. Others are removed, at the
// latest by the next Open.
//
// Use on a blank disk: Open leaves Current() null; CreateFresh, write what the replica starts with,
// Activate.
//
// Names are given by the owner: 1 to 64 of [A-Za-z0-9_.-], beginning with "g-". A name that is used
// again waits until the generation that had it is closed.
//
// `done` is called later, on the core executor, never from within; it is dropped if the StoreSet
// ends first. Errors are those of Store, and INVALID_ARGUMENT or FAILED_PRECONDITION where said.
// Threads: core executor only.
class StoreSet {
 public:
  using Done = UniqueFunction<void(Status)>;
  using FreshDone = UniqueFunction<void(Result<Store*>)>;

  // Open leaves the directories that begin with this to the owner. Older programs remove them.
  static constexpr std::string_view kExportPrefix = "g-export.";

  // `dir` is relative to the root of `disk`. Both must outlive the set.
  StoreSet(Disk& disk, StoreFactory& factory, std::string dir);
  StoreSet(const StoreSet&) = delete;
  StoreSet& operator=(const StoreSet&) = delete;

  // Once, before everything else. Opens the current generation, if there is one, and has all others
  // removed. Reads the disk synchronously.
  //
  // `wanted` names a generation that the owner knows to be complete and durable (its log begins at
  // it). If it is there it becomes the current one, whatever the pointer says: an Activate was cut
  // short. If it is not there the pointer holds.
  Status Open(std::string_view wanted = {});

  // The generation that the pointer on the disk names, or empty. It may be called before Open.
  Result<std::string> Pointer() { return ReadPointer({}, {}); }

  // Null before the first Activate on a blank disk. Changes at a successful Activate, just before
  // its `done`; pointers to the store before it are invalid from then on (its snapshots are not).
  Store* Current() const { return current_.get(); }
  // Empty when Current() is null.
  const std::string& CurrentName() const { return current_name_; }

  // Makes an empty generation. Removes first what an unfinished one left behind, also one that is
  // still open here. The store belongs to the set. FAILED_PRECONDITION for the name of the current
  // generation, and while a CreateFresh or an Activate runs.
  void CreateFresh(std::string name, FreshDone done);
  // The same for a generation that consists of the durable files in the directory `from`, which is
  // moved. It is opened in the disk's read pool, so the factory must outlive that job.
  void AdoptFresh(std::string name, std::string from, FreshDone done);
  // Null when there is none.
  Store* Fresh() const { return fresh_.get(); }
  // Also of one that is still being made. Empty when there is none.
  const std::string& FreshName() const { return fresh_name_; }
  // Gives up the fresh generation and has it removed, if it has that name. One that is still being
  // made is dropped too: its CreateFresh is answered ABORTED. Not while an Activate runs.
  void DropFresh(std::string_view name);

  // Takes a checkpoint of the fresh generation, makes it the current one durably, and has the old
  // one removed. FAILED_PRECONDITION when `name` is not the fresh generation, or while an Activate
  // runs. After another failure the fresh generation is still there and Activate may be tried
  // again.
  void Activate(std::string_view name, Done done);
  bool Activating() const { return busy_ && fresh_ != nullptr; }

  // The directory of a generation or an export.
  std::string PathOf(std::string_view name) const;
  // Removes a directory that is neither the current nor the fresh generation, in the background.
  void Remove(std::string_view name) { remover_.Remove(PathOf(name)); }

 private:
  void BeginFresh(std::string name, std::string from, FreshDone done);
  void PrepareFresh(std::string from, FreshDone done);
  void OpenFresh(const Status& prepared, OpenMode mode, FreshDone done);
  void OnFreshOpened(Result<std::unique_ptr<Store>> opened, FreshDone done);
  // Closes `store`, which may be null, in the read pool, and then removes its directory.
  void Retire(std::shared_ptr<Store> store, const std::string& name);
  void Swap(Done done);
  Result<std::string> ReadPointer(const std::vector<std::string>& entries, std::string_view wanted);

  Disk& disk_;
  StoreFactory& factory_;
  const std::string dir_;
  TreeRemover remover_;
  std::string current_name_;
  std::string fresh_name_;
  std::unique_ptr<Store> current_;
  std::unique_ptr<Store> fresh_;
  // The generations that are being closed, and what happens to each directory afterwards.
  std::map<std::string, Task> closing_;
  bool busy_ = false;           // a CreateFresh or Activate runs
  bool fresh_dropped_ = false;  // DropFresh came while the generation was being made.
  TaskScope tasks_;
};

}  // namespace etalon::store
