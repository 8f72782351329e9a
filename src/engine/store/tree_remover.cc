#include "engine/store/tree_remover.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace etalon::store {
namespace {

void ListFilesBelow(Disk& disk, const std::string& dir, std::vector<std::string>* out) {
  const auto names = disk.List(dir);
  if (!names.ok()) return;
  for (const std::string& name : *names) {
    std::string path = dir + '/';
    path += name;
    if (path.back() == '/') {
      path.pop_back();
      ListFilesBelow(disk, path, out);
    } else {
      out->push_back(std::move(path));
    }
  }
}

}  // namespace

void TreeRemover::Remove(std::string dir) {
  dirs_.push_back(std::move(dir));
  if (dirs_.size() == 1) Start();
}

void TreeRemover::Cancel(const std::string& dir) {
  const bool running = !dirs_.empty() && dirs_.front() == dir;
  std::erase(dirs_, dir);
  if (running) Start();
}

void TreeRemover::Start() {
  tasks_.CancelAll();
  if (dirs_.empty()) return;
  auto files = std::make_shared<std::vector<std::string>>();
  disk_.readers().Run(
      ReadPriority::kBackground,
      [&disk = disk_, dir = dirs_.front(), files] { ListFilesBelow(disk, dir, files.get()); },
      tasks_.Bind([this, files] { RemoveNext(std::move(*files)); }));
}

void TreeRemover::RemoveNext(std::vector<std::string> files) {
  if (files.empty()) {
    disk_.Submit({DiskOp::RemoveTree(std::move(dirs_.front()))}, [](const Status&) {});
    dirs_.pop_front();
    return Start();
  }
  DiskJob job{DiskOp::Remove(std::move(files.back()))};
  files.pop_back();
  disk_.Submit(std::move(job), tasks_.Bind([this, files = std::move(files)](const Status&) mutable {
    RemoveNext(std::move(files));
  }));
}

}  // namespace etalon::store
