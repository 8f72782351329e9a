#include "ctl/ordered_writer.h"

#include <algorithm>
#include <variant>

namespace etalon::ctl {

bool OrderedWriter::Add(Record record, std::uint64_t line) {
  const auto* shard_key = std::get_if<std::string>(&record.shard_key);
  const std::size_t bytes =
      record.key.size() + record.value.size() + (shard_key != nullptr ? shard_key->size() : 0);
  const std::size_t weight = std::clamp(bytes, kMaxBytes / kMaxWrites, kMaxBytes);
  Queues::key_type identity(alias_(record.shard_key), record.space, record.key);

  std::unique_lock lock(mutex_);
  changed_.wait(lock, [&] { return weight_ + weight <= kMaxBytes; });
  if (!outcome_.status.ok()) return false;
  const auto queue = queues_.try_emplace(std::move(identity)).first;
  std::list<Write>& writes = queue->second;
  if (winner_ == Winner::kFirst && !writes.empty() &&
      writes.back().record.shard_key == record.shard_key) {
    ++writes.back().count;
    return true;
  }
  std::uint64_t count = 1;
  if (writes.size() > 1 && writes.back().record.shard_key == record.shard_key) {
    count += writes.back().count;
    weight_ -= writes.back().weight;
    writes.pop_back();
  }
  weight_ += weight;
  const Write& added = writes.emplace_back(Write{std::move(record), line, count, weight});
  if (writes.size() > 1) return true;
  lock.unlock();
  SendFirst(queue, added.record);
  return true;
}

OrderedWriter::Outcome OrderedWriter::Finish() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [&] { return queues_.empty(); });
  return outcome_;
}

void OrderedWriter::SendFirst(Queues::iterator queue, const Record& record) {
  send_(record, [this, queue](const Status& status) { OnResponse(queue, status); });
}

void OrderedWriter::OnResponse(Queues::iterator queue, const Status& status) {
  std::unique_lock lock(mutex_);
  std::list<Write>& writes = queue->second;
  const bool existed = winner_ == Winner::kFirst && status.reason() == Reason::kKeyExists;
  if (existed) {
    outcome_.skipped += writes.front().count;
  } else if (status.ok()) {
    const std::uint64_t written = winner_ == Winner::kFirst ? 1 : writes.front().count;
    outcome_.written += written;
    outcome_.skipped += writes.front().count - written;
  } else if (outcome_.status.ok() || writes.front().line < outcome_.line) {
    outcome_.status = status;
    outcome_.line = writes.front().line;
  }
  // A failed write may still be applied later, so nothing may follow it.
  do {
    weight_ -= writes.front().weight;
    writes.pop_front();
  } while (!status.ok() && !existed && !writes.empty());
  // Notify under the lock, because the writer may be destroyed as soon as Finish returns.
  changed_.notify_all();
  if (writes.empty()) {
    queues_.erase(queue);
    return;
  }
  const Record& next = writes.front().record;
  lock.unlock();
  SendFirst(queue, next);
}

}  // namespace etalon::ctl
