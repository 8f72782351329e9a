#include "operator/security/secret_cache.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "operator/security/job_batch.h"

namespace etalon::controller {
namespace {

// Secrets that are known already are read again a few at a time, the most overdue first.
constexpr std::size_t kMaxRereads = 32;

}  // namespace

void SecretCache::BeginPass() {
  failure_.clear();
  read_in_pass_.clear();
}

void SecretCache::Read(const std::map<std::string, Duration>& max_age, Done done) {
  const auto unneeded = [&](const auto& entry) { return !max_age.contains(entry.first); };
  std::erase_if(secrets_, unneeded);
  std::erase_if(read_at_, unneeded);
  std::vector<std::pair<SteadyTime, std::string>> due;
  for (const auto& [name, age] : max_age) {
    const SteadyTime at = IsCertain(name) ? read_at_.at(name) + age : SteadyTime::min();
    if (at <= clock_.Now() && !read_in_pass_.contains(name)) due.emplace_back(at, name);
  }
  std::ranges::sort(due);
  std::deque<JobBatch::Job> jobs;
  for (const auto& [at, name] : due) {
    if (IsCertain(name) && read_in_pass_.size() >= kMaxRereads) break;
    read_in_pass_.insert(name);
    jobs.emplace_back(
        tasks_.Bind([this, name = name](Task next) { ReadOne(name, std::move(next)); }));
  }
  const bool any = !jobs.empty();
  JobBatch::Run(std::move(jobs),
                tasks_.Bind([any, done = std::move(done)]() mutable { done(any); }));
}

void SecretCache::ReadOne(const std::string& name, Task done) {
  store_.Get(name,
             tasks_.Bind([this, name, done = std::move(done)](Result<StoredSecret> got) mutable {
               Seen<StoredSecret>& secret = secrets_[name];
               if (got.ok()) {
                 secret = *std::move(got);
                 read_at_[name] = clock_.Now();
               } else {
                 // What was read before stays, so that the collection remains reachable.
                 if (!secret.known()) secret = Seen<StoredSecret>::Unknown(got.status().message());
                 Fail(name, "read", got.status());
               }
               done();
             }));
}

void SecretCache::Write(const std::string& collection, std::vector<SecretWrite> writes, Done done) {
  wrote_ = false;
  std::deque<JobBatch::Job> jobs;
  for (SecretWrite& write : writes) {
    jobs.emplace_back(tasks_.Bind([this, collection, write = std::move(write)](Task next) mutable {
      WriteOne(collection, std::move(write), std::move(next));
    }));
  }
  JobBatch::Run(std::move(jobs),
                tasks_.Bind([this, done = std::move(done)]() mutable { done(wrote_); }));
}

void SecretCache::WriteOne(const std::string& collection, SecretWrite write, Task done) {
  auto finish = tasks_.Bind([this, collection, write,
                             done = std::move(done)](const Result<std::string>& version) mutable {
    if (version.ok()) {
      secrets_[write.name] =
          write.files ? StoredSecret{StoredSecret::kOurs, *write.files, *version} : StoredSecret();
      wrote_ = true;
      log_.Info(write.files ? "secret_written" : "secret_deleted",
                {{"collection", collection}, {"secret", write.name}});
    } else {
      Fail(write.name, write.files ? "written" : "deleted", version.status());
    }
    done();
  });
  if (write.files) return store_.Put(write.name, *write.files, write.version, std::move(finish));
  store_.Delete(write.name, write.version, [finish = std::move(finish)](Status status) mutable {
    finish(status.ok() ? Result<std::string>("") : Result<std::string>(std::move(status)));
  });
}

void SecretCache::Fail(const std::string& name, const char* verb, const Status& status) {
  read_at_.erase(name);
  if (!failure_.empty()) return;
  failure_ = fmt::format("the Secret {} cannot be {}: {}", name, verb, status.message());
}

void SecretCache::Clear() {
  secrets_.clear();
  read_at_.clear();
}

}  // namespace etalon::controller
