// What the calls of a load are: which keys, which functions, which values.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "bench/load/ledger.h"
#include "common/random.h"
#include "common/status.h"
#include "etalon/v1/router.pb.h"

namespace etalon::bench {

enum class Distribution : std::uint8_t { kUniform, kZipfian };

struct WorkloadOptions {
  std::string space = "load";
  std::uint64_t keys = 100'000;  // Sharding keys.
  std::uint64_t records_per_key = 1;
  Distribution distribution = Distribution::kUniform;
  double zipf_exponent = 0.99;  // as YCSB has it
  std::size_t value_bytes = 100;
  // Shares of the calls; at least one is not 0. A transaction compares nothing and puts two records
  // of one bucket.
  std::uint32_t gets = 0, puts = 100, txns = 0;
  // An update is a conditional write: it requires that the record exists. A scan reads the first
  // ten records of a sharding key and abandons the rest.
  std::uint32_t updates = 0, scans = 0;
  // An increment calls the stored function kIncrementFunction. Records are then loaded as "0".
  std::uint32_t increments = 0;

  // INVALID_ARGUMENT with what to do.
  Status Check() const;
};

// Incompressible bytes that depend only on the arguments.
std::string Value(std::uint64_t record, std::uint64_t version, std::size_t bytes);

// Adds 1 to the record "r" of its sharding key and returns the new value.
inline constexpr char kIncrementFunction[] = "counter.increment";

enum class Kind : std::uint8_t { kGet, kPut, kTxn, kUpdate, kScan, kIncrement };
inline constexpr std::array kKinds = {Kind::kGet,    Kind::kPut,  Kind::kTxn,
                                      Kind::kUpdate, Kind::kScan, Kind::kIncrement};
std::string_view KindName(Kind kind);
std::uint32_t ShareOf(const WorkloadOptions& options, Kind kind);
std::uint64_t AllShares(const WorkloadOptions& options);

// Immutable; shared by all callers.
class Workload {
 public:
  // With a `ledger`, writes take all records in turn, whatever the distribution, and are noted in
  // it. It outlives the workload, which must have no transactions.
  explicit Workload(const WorkloadOptions& options, Ledger* ledger = nullptr);

  // The next call; writes carry a request ID of `client` if it is not 0. `record`, if given,
  // receives the number of the record that it addresses.
  v1::ClientCall Next(Random& random, std::uint64_t client, std::uint64_t sequence, Kind* kind,
                      std::uint64_t* record = nullptr) const;
  // Reports that a call returned by Next has failed.
  void Failed(Kind kind, std::uint64_t record) const;
  // The call that loads all records of sharding key number `key`.
  v1::ClientCall Load(std::uint64_t key) const;
  // Returns the number of a scanned record. DATA_LOSS unless it is one of this workload's and has
  // the version in the ledger, or version 0 without a ledger.
  Result<std::uint64_t> Check(const v1::Record& record) const;

  std::string KeyName(std::uint64_t key) const;
  const WorkloadOptions& options() const { return options_; }
  std::uint64_t keys() const { return options_.keys; }
  std::uint64_t records() const { return options_.keys * options_.records_per_key; }

 private:
  std::uint64_t Pick(Random& random) const;
  Kind PickKind(Random& random) const;
  std::string RecordName(std::uint64_t record) const;
  v1::ClientCall CallOn(std::uint64_t record, Kind kind,
                        const google::protobuf::MessageLite& args) const;
  v1::ClientCall Write(std::uint64_t record, Kind kind, std::uint64_t version) const;
  void AddPut(const std::string& name, std::uint64_t record, std::uint64_t version,
              v1::TxnArgs* args) const;

  const WorkloadOptions options_;
  Ledger* const ledger_;
  std::vector<double> cumulative_;  // zipfian: the share of the keys up to each rank
};

}  // namespace etalon::bench
