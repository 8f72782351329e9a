#include "engine/store/store_set.h"

#include <algorithm>
#include <utility>

#include "common/check.h"
#include "common/crc32c.h"
#include "common/ids.h"

namespace etalon::store {
namespace {

constexpr std::string_view kPointer = "CURRENT";
constexpr std::uint64_t kPointerLimit = 1024;
constexpr std::size_t kNameLimit = 64;

bool IsName(std::string_view name) {
  const auto good = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '.' || c == '-';
  };
  return name.size() <= kNameLimit && name.substr(0, 2) == "g-" &&
         std::all_of(name.begin(), name.end(), good);
}

std::string EncodePointer(std::string_view name) {
  return std::string(name) + ' ' + ToHex(Crc32c(name)) + '\n';
}

Result<std::string> DecodePointer(std::string_view path, const std::string& text) {
  const std::string name = text.substr(0, text.find(' '));
  if (!IsName(name) || text != EncodePointer(name)) {
    return DataLoss(std::string(path) + " is corrupt. The replica must be rebuilt from its peers");
  }
  return name;
}

// Makes the names of `path` and of all directories above it durable.
void SyncParents(std::string_view path, DiskJob* job) {
  for (auto slash = path.rfind('/'); slash != path.npos; slash = path.rfind('/')) {
    path = path.substr(0, slash);
    job->push_back(DiskOp::SyncDir(std::string(path)));
  }
  job->push_back(DiskOp::SyncDir(""));
}

}  // namespace

StoreSet::StoreSet(Disk& disk, StoreFactory& factory, std::string dir)
    : disk_(disk), factory_(factory), dir_(std::move(dir)), remover_(disk) {}

std::string StoreSet::PathOf(std::string_view name) const { return dir_ + '/' + std::string(name); }

// Empty: no generation is current.
Result<std::string> StoreSet::ReadPointer(const std::vector<std::string>& entries,
                                          std::string_view wanted) {
  const std::string pointer = PathOf(kPointer);
  std::string name;
  auto text = ReadWhole(disk_, pointer, kPointerLimit);
  if (text.ok()) {
    ETALON_ASSIGN_OR_RETURN(name, DecodePointer(pointer, *text));
  } else if (text.status().code() != Code::kNotFound) {
    return text.status();
  }
  const std::string dir = std::string(wanted) + '/';
  if (std::find(entries.begin(), entries.end(), dir) == entries.end()) return name;
  return std::string(wanted);
}

Status StoreSet::Open(std::string_view wanted) {
  auto entries = disk_.List(dir_);
  if (!entries.ok()) {
    return entries.status().code() == Code::kNotFound ? OkStatus() : entries.status();
  }
  ETALON_ASSIGN_OR_RETURN(const std::string name, ReadPointer(*entries, wanted));
  if (name.empty()) return OkStatus();
  ETALON_ASSIGN_OR_RETURN(current_, factory_.Open(PathOf(name), OpenMode::kExisting));
  current_name_ = name;
  // The previous process may have ended between the pointer's rename and its sync.
  DiskJob job{DiskOp::SyncDir(dir_)};
  // The pointer may still name an older one, which stays until the pointer is durable.
  if (name == wanted) job = ReplaceFile(PathOf(kPointer), EncodePointer(name));
  // Failure is harmless: the next Open tries again.
  disk_.Submit(std::move(job),
               tasks_.Bind([this, entries = *std::move(entries), name](const Status& status) {
                 if (!status.ok()) return;
                 for (std::string entry : entries) {
                   if (entry.back() != '/') continue;
                   entry.pop_back();
                   if (entry.starts_with(kExportPrefix)) continue;
                   // A generation may have been made under one of these names meanwhile.
                   if (IsName(entry) && entry != name && entry != fresh_name_) Remove(entry);
                 }
               }));
  return OkStatus();
}

void StoreSet::CreateFresh(std::string name, FreshDone done) {
  BeginFresh(std::move(name), "", std::move(done));
}

void StoreSet::AdoptFresh(std::string name, std::string from, FreshDone done) {
  BeginFresh(std::move(name), std::move(from), std::move(done));
}

void StoreSet::BeginFresh(std::string name, std::string from, FreshDone done) {
  Status refusal;
  if (!IsName(name)) {
    refusal =
        InvalidArgument("'" + name + "' is not a valid generation name: expected g- and a number");
  } else if (busy_ || name == current_name_) {
    refusal = FailedPrecondition(Reason::kNone, busy_ ? "another generation change is in progress"
                                                      : name + " is the current generation");
  }
  if (!refusal.ok()) {
    return disk_.Submit({}, tasks_.Bind([refusal, done = std::move(done)](const Status&) mutable {
      done(refusal);
    }));
  }
  busy_ = true;
  if (!fresh_name_.empty()) Retire(std::move(fresh_), fresh_name_);
  fresh_name_ = std::move(name);
  Task prepare = [this, from = std::move(from), done = std::move(done)]() mutable {
    PrepareFresh(std::move(from), std::move(done));
  };
  const auto closing = closing_.find(fresh_name_);
  if (closing == closing_.end()) return prepare();
  closing->second = std::move(prepare);
}

void StoreSet::PrepareFresh(std::string from, FreshDone done) {
  const OpenMode mode = from.empty() ? OpenMode::kFresh : OpenMode::kExisting;
  // The owner may be using `from` for another download by now.
  if (fresh_dropped_) return OpenFresh(OkStatus(), mode, std::move(done));
  const std::string path = PathOf(fresh_name_);
  remover_.Cancel(path);
  DiskJob job;
  job.push_back(DiskOp::RemoveTree(path));
  job.push_back(DiskOp::MakeDir(from.empty() ? path : dir_));
  if (!from.empty()) job.push_back(DiskOp::Rename(std::move(from), path));
  SyncParents(path, &job);
  disk_.Submit(std::move(job),
               tasks_.Bind([this, mode, done = std::move(done)](const Status& status) mutable {
                 OpenFresh(status, mode, std::move(done));
               }));
}

void StoreSet::OpenFresh(const Status& prepared, OpenMode mode, FreshDone done) {
  if (fresh_dropped_ || !prepared.ok()) {
    return OnFreshOpened(prepared.ok()
                             ? Aborted(Reason::kNone, "not opened")
                             : prepared.Annotate("creating the generation " + fresh_name_),
                         std::move(done));
  }
  // Opening a full store reads a part of each of its files.
  auto opened = std::make_shared<Result<std::unique_ptr<Store>>>(std::unique_ptr<Store>());
  Task open = [&factory = factory_, path = PathOf(fresh_name_), mode, opened] {
    *opened = factory.Open(path, mode);
  };
  if (mode == OpenMode::kFresh) {
    open();
    return OnFreshOpened(std::move(*opened), std::move(done));
  }
  disk_.readers().Run(ReadPriority::kBackground, std::move(open),
                      tasks_.Bind([this, opened, done = std::move(done)]() mutable {
                        OnFreshOpened(std::move(*opened), std::move(done));
                      }));
}

void StoreSet::OnFreshOpened(Result<std::unique_ptr<Store>> opened, FreshDone done) {
  busy_ = false;
  if (std::exchange(fresh_dropped_, false)) {
    Retire(opened.ok() ? std::move(opened).value() : nullptr, std::exchange(fresh_name_, {}));
    return done(Aborted(Reason::kNone, "the generation was discarded"));
  }
  if (!opened.ok()) return done(opened.status());
  // A store opens although a table is damaged, but such a store must not replace another one.
  if (const Status damage = opened.value()->Damage(); !damage.ok()) {
    Retire(std::move(opened).value(), std::exchange(fresh_name_, {}));
    return done(damage);
  }
  fresh_ = std::move(opened).value();
  done(fresh_.get());
}

void StoreSet::DropFresh(std::string_view name) {
  if (fresh_name_.empty() || name != fresh_name_) return;
  ETALON_CHECK(!Activating(), "a generation is not dropped while it is activated");
  // Its files are removed only once nothing writes to them.
  fresh_dropped_ = busy_;
  if (busy_) return;
  Retire(std::move(fresh_), std::exchange(fresh_name_, {}));
}

void StoreSet::Activate(std::string_view name, Done done) {
  if (busy_ || fresh_ == nullptr || name != fresh_name_) {
    Status refusal = FailedPrecondition(Reason::kNone,
                                        busy_ ? "another generation change is in progress"
                                              : std::string(name) + " is not the fresh generation");
    disk_.Submit({}, tasks_.Bind([refusal, done = std::move(done)](const Status&) mutable {
      done(refusal);
    }));
    return;
  }
  busy_ = true;
  fresh_->Checkpoint(tasks_.Bind([this, done = std::move(done)](Status status) mutable {
    if (!status.ok()) {
      busy_ = false;
      return done(std::move(status));
    }
    disk_.Submit(ReplaceFile(PathOf(kPointer), EncodePointer(fresh_name_)),
                 tasks_.Bind([this, done = std::move(done)](Status replaced) mutable {
                   busy_ = false;
                   if (!replaced.ok()) return done(std::move(replaced));
                   Swap(std::move(done));
                 }));
  }));
}

// Its files are removed only once nothing writes to them.
void StoreSet::Retire(std::shared_ptr<Store> store, const std::string& name) {
  Task close = store ? store->Close() : nullptr;
  if (!close) {
    store.reset();
    return Remove(name);
  }
  closing_[name] = [this, name] { Remove(name); };
  disk_.readers().Run(ReadPriority::kBackground, std::move(close),
                      [this, token = tasks_.token(), store = std::move(store), name]() mutable {
                        store.reset();
                        if (!token.canceled()) closing_.extract(name).mapped()();
                      });
}

void StoreSet::Swap(Done done) {
  if (current_ != nullptr) Retire(std::move(current_), current_name_);
  current_ = std::move(fresh_);
  current_name_ = std::exchange(fresh_name_, {});
  done(OkStatus());
}

}  // namespace etalon::store
