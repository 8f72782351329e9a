// A store with the table files that a test adds to it. It keeps a model of what it has written.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "engine/store/testing/harness.h"
#include "engine/store/testing/model.h"

namespace etalon::store {

class TableOwner {
 public:
  static constexpr char kStoreDir[] = "s";

  explicit TableOwner(Harness& harness) : harness_(harness) {
    Submit({DiskOp::MakeDir(kStoreDir), DiskOp::SyncDir("")});
    store_ = harness_.factory().Open(kStoreDir, OpenMode::kFresh).value();
    Put(kIndexKey, EncodeIndex(0));
    EXPECT_TRUE(Checkpoint().ok());
  }

  static std::string Key(char range, int number) { return range + std::to_string(10'000 + number); }
  static Model Records(char range, int begin, int end, const std::string& value = "table") {
    Model records;
    for (int i = begin; i < end; ++i) records[Key(range, i)] = value;
    return records;
  }

  // Writes a durable file.
  TableRef Build(const Model& records) {
    const auto builder = format_->NewBuilder(0);
    for (const auto& [key, value] : records) builder->Add(key, value);
    const std::string path = "table-" + std::to_string(++files_);
    Submit({DiskOp::Write(path, 0, builder->Finish().value()), DiskOp::Sync(path),
            DiskOp::SyncDir("")});
    return {path, records.rbegin()->first};
  }
  TableRef Add(const Model& records, Batch batch = {}) {
    TableRef table = Build(records);
    model_.insert(records.begin(), records.end());
    batch.AddTable(table);
    Write(std::move(batch));
    return table;
  }
  void Write(Batch batch) {
    Apply(batch, &model_);
    MustWrite(harness_, *store_, std::move(batch));
  }
  void Put(const std::string& key, const std::string& value) {
    Batch batch;
    batch.Put(key, value);
    Write(std::move(batch));
  }
  void DeleteRange(const std::string& begin, const std::string& end) {
    Batch batch;
    batch.DeleteRange(begin, end);
    Write(std::move(batch));
  }

  // Calls `start` with a callback, and returns the status that the callback receives.
  Status Await(const auto& start) {
    std::optional<Status> result;
    start([&result](Status status = OkStatus()) { result = std::move(status); });
    harness_.RunUntil([&result] { return result.has_value(); });
    return *result;
  }
  void Submit(const DiskJob& job) {
    EXPECT_TRUE(Await([&](auto done) { harness_.disk().Submit(job, done); }).ok());
  }
  Status Checkpoint() {
    return Await([this](auto done) { store_->Checkpoint(done); });
  }
  void AwaitTables() {
    (void)Await([this](auto done) { store_->AwaitTables(done); });
  }
  void CrashAndOpen(const std::string& dir = kStoreDir) {
    store_.reset();
    harness_.Crash();
    store_ = harness_.factory().Open(dir, OpenMode::kExisting).value();
  }

  void ExpectModel() const {
    EXPECT_EQ(Dump(*store_), model_);
    for (const auto& [key, value] : model_) ASSERT_EQ(store_->Get(key).value(), value) << key;
  }
  void ExpectModelAfterCheckpointAndCrash() {
    const Status status = Checkpoint();
    ASSERT_TRUE(status.ok()) << status.ToString();
    ExpectModel();
    CrashAndOpen();
    ExpectModel();
  }

  Store& store() { return *store_; }
  const Model& model() const { return model_; }
  const TableFormat& format() const { return *format_; }

 private:
  Harness& harness_;
  const std::shared_ptr<const TableFormat> format_ = harness_.NewTableFormat();
  std::unique_ptr<Store> store_;
  Model model_;
  int files_ = 0;
};

}  // namespace etalon::store
