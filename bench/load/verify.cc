#include "bench/load/verify.h"

#include <fmt/format.h>

#include <atomic>
#include <future>
#include <memory>
#include <string>
#include <vector>

namespace etalon::bench {
namespace {

class Verifier {
 public:
  Verifier(const Workload& workload, const DriverOptions& options)
      : workload_(workload),
        options_(options),
        channel_(Connect(options, 0)),
        seen_(workload.records()) {}

  // Scans buckets until none is left. Several threads run this at once.
  Status Work() {
    for (std::uint32_t bucket = next_++; bucket < options_.buckets; bucket = next_++) {
      if (Status status = ScanBucket(bucket); !status.ok()) {
        next_ = options_.buckets;
        return status;
      }
    }
    return OkStatus();
  }

  std::uint64_t found() const { return found_; }

 private:
  Status ScanBucket(std::uint32_t bucket) {
    v1::ScanPosition at;
    at.set_routing_value(bucket);
    while (!at.done()) {
      v1::ScanArgs args;
      args.set_space(workload_.options().space);
      args.set_position(at.position());
      v1::ClientCall call;
      call.mutable_target()->set_routing_value(at.routing_value());
      call.set_function("scan");
      args.SerializeToString(call.mutable_args());
      ETALON_ASSIGN_OR_RETURN(const std::string bytes,
                              CallAndWait(*channel_, call, options_.deadline));
      v1::ScanResult page;
      if (!page.ParseFromString(bytes) || !page.has_next()) {
        return Internal("the collection does not support resumable scans");
      }
      for (const v1::Record& record : page.records()) {
        ETALON_ASSIGN_OR_RETURN(const std::uint64_t number, workload_.Check(record));
        if (seen_[number].exchange(true)) {
          return DataLoss(fmt::format("{}/{} exists twice", record.string_key(), record.key()));
        }
        ++found_;
      }
      at = page.next();
    }
    return OkStatus();
  }

  const Workload& workload_;
  const DriverOptions& options_;
  const std::unique_ptr<Channel> channel_;
  std::vector<std::atomic<bool>> seen_;
  std::atomic<std::uint32_t> next_{0};
  std::atomic<std::uint64_t> found_{0};
};

}  // namespace

Result<std::uint64_t> Verify(const Workload& workload, const DriverOptions& options) {
  DriverOptions paged = options;
  paged.bypass_client = true;
  Verifier verifier(workload, paged);
  std::vector<std::future<Status>> scans(4);
  for (auto& scan : scans) scan = std::async(std::launch::async, [&] { return verifier.Work(); });
  for (auto& scan : scans) ETALON_RETURN_IF_ERROR(scan.get());
  if (verifier.found() == workload.records()) return verifier.found();
  return DataLoss(fmt::format("{} of {} records are missing", workload.records() - verifier.found(),
                              workload.records()));
}

}  // namespace etalon::bench
