#include "bench/load/workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstring>
#include <optional>

namespace etalon::bench {
namespace {

constexpr std::uint64_t kMostRecords = 1'000'000'000;
constexpr std::uint32_t kScanLimit = 10;

// The number that follows the first letter of a name, or 0.
std::uint64_t NumberIn(std::string_view name) {
  std::uint64_t number = 0;
  if (!name.empty()) std::from_chars(name.data() + 1, name.data() + name.size(), number);
  return number;
}

bool IsWrite(Kind kind) { return kind != Kind::kGet && kind != Kind::kScan; }

// Ranks are spread over the key space, each to a key of its own: the factor is a prime that no
// number of keys here is a multiple of.
std::uint64_t Spread(std::uint64_t rank, std::uint64_t keys) {
  constexpr std::uint64_t kPrime = 4'294'967'291;  // the largest below 2^32
  return rank * kPrime % keys;
}

}  // namespace

std::string_view KindName(Kind kind) {
  switch (kind) {
    case Kind::kGet:
      return "get";
    case Kind::kPut:
      return "put";
    case Kind::kTxn:
      return "txn";
    case Kind::kUpdate:
      return "update";
    case Kind::kScan:
      return "scan";
    case Kind::kIncrement:
      return "increment";
  }
  return "?";
}

std::uint32_t ShareOf(const WorkloadOptions& options, Kind kind) {
  const std::array shares = {options.gets,    options.puts,  options.txns,
                             options.updates, options.scans, options.increments};
  return shares[static_cast<std::size_t>(kind)];
}

std::uint64_t AllShares(const WorkloadOptions& options) {
  std::uint64_t all = 0;
  for (const Kind kind : kKinds) all += ShareOf(options, kind);
  return all;
}

std::string Value(std::uint64_t record, std::uint64_t version, std::size_t bytes) {
  Random random(version * kMostRecords + record);
  std::string out(bytes, ' ');
  for (std::size_t at = 0; at < bytes; at += sizeof(std::uint64_t)) {
    const std::uint64_t word = random.Next();
    std::memcpy(out.data() + at, &word, std::min(sizeof(word), bytes - at));
  }
  return out;
}

Status WorkloadOptions::Check() const {
  if (keys == 0 || keys > kMostRecords) return InvalidArgument("--keys is 1 to 1000000000");
  if (value_bytes > (1u << 20)) return InvalidArgument("--value-bytes is at most 1048576");
  if (records_per_key == 0 ||
      records_per_key > std::min<std::uint64_t>(1000, kMostRecords / keys) ||
      records_per_key * value_bytes > (2u << 20)) {
    return InvalidArgument(
        "--records-per-key is 1 to 1000, with at most 2 MiB for a key and 1000000000 records in "
        "all");
  }
  if (AllShares(*this) == 0) {
    return InvalidArgument(
        "give at least one of --gets, --puts, --txns, --updates and --scans a share");
  }
  if (zipf_exponent <= 0) return InvalidArgument("--zipf-exponent must be above 0");
  return OkStatus();
}

Workload::Workload(const WorkloadOptions& options, Ledger* ledger)
    : options_(options), ledger_(ledger) {
  if (options_.distribution != Distribution::kZipfian) return;
  cumulative_.reserve(options_.keys);
  double sum = 0;
  for (std::uint64_t rank = 1; rank <= options_.keys; ++rank) {
    sum += std::pow(static_cast<double>(rank), -options_.zipf_exponent);
    cumulative_.push_back(sum);
  }
}

std::uint64_t Workload::Pick(Random& random) const {
  if (cumulative_.empty()) return random.Below(options_.keys);
  const double at = static_cast<double>(random.Next() >> 11) * 0x1p-53 * cumulative_.back();
  const auto it = std::upper_bound(cumulative_.begin(), cumulative_.end(), at);
  const auto rank = static_cast<std::uint64_t>(it - cumulative_.begin());
  return Spread(std::min(rank, options_.keys - 1), options_.keys);
}

Kind Workload::PickKind(Random& random) const {
  std::uint64_t turn = random.Below(AllShares(options_));
  for (const Kind kind : kKinds) {
    if (turn < ShareOf(options_, kind)) return kind;
    turn -= ShareOf(options_, kind);
  }
  return kKinds.back();
}

// Names of grouped records are padded, so that a peer with one ordered key space is loaded in
// order.
std::string Workload::KeyName(std::uint64_t key) const {
  return options_.records_per_key == 1 ? "k" + std::to_string(key) : fmt::format("k{:09}", key);
}

std::string Workload::RecordName(std::uint64_t record) const {
  if (options_.records_per_key == 1) return "r";
  return fmt::format("r{:03}", record % options_.records_per_key);
}

v1::ClientCall Workload::CallOn(std::uint64_t record, Kind kind,
                                const google::protobuf::MessageLite& args) const {
  v1::ClientCall call;
  call.mutable_target()->set_string_key(KeyName(record / options_.records_per_key));
  call.set_mode(v1::MODE_RW);
  call.set_function(std::string(KindName(kind)));
  args.SerializeToString(call.mutable_args());
  return call;
}

void Workload::AddPut(const std::string& name, std::uint64_t record, std::uint64_t version,
                      v1::TxnArgs* args) const {
  v1::Mutation& mutation = *args->add_mutations();
  mutation.set_space(options_.space);
  mutation.set_key(name);
  mutation.set_put(Value(record, version, options_.value_bytes));
}

v1::ClientCall Workload::Write(std::uint64_t record, Kind kind, std::uint64_t version) const {
  if (kind == Kind::kIncrement) {
    v1::ClientCall call;
    call.mutable_target()->set_string_key(KeyName(record / options_.records_per_key));
    call.set_mode(v1::MODE_RW);
    call.set_function(kIncrementFunction);
    return call;
  }
  if (kind == Kind::kTxn) {
    v1::TxnArgs args;
    AddPut(RecordName(record), record, version, &args);
    AddPut("s", record, version, &args);
    return CallOn(record, kind, args);
  }
  v1::PutArgs args;
  args.set_space(options_.space);
  args.set_key(RecordName(record));
  args.set_value(options_.increments > 0 ? "0" : Value(record, version, options_.value_bytes));
  return CallOn(record, kind, args);
}

v1::ClientCall Workload::Load(std::uint64_t key) const {
  if (options_.records_per_key == 1) return Write(key, Kind::kPut, 0);
  const std::uint64_t first = key * options_.records_per_key;
  v1::TxnArgs args;
  for (std::uint64_t record = first; record < first + options_.records_per_key; ++record) {
    AddPut(RecordName(record), record, 0, &args);
  }
  return CallOn(first, Kind::kTxn, args);
}

v1::ClientCall Workload::Next(Random& random, std::uint64_t client, std::uint64_t sequence,
                              Kind* kind, std::uint64_t* record) const {
  *kind = PickKind(random);
  const bool noted = ledger_ != nullptr && IsWrite(*kind);
  const std::uint64_t number =
      noted ? Spread(ledger_->NextTurn() % records(), records())
            : Pick(random) * options_.records_per_key + random.Below(options_.records_per_key);
  if (record != nullptr) *record = number;
  if (*kind == Kind::kGet) {
    v1::GetArgs args;
    args.set_space(options_.space);
    args.set_key(RecordName(number));
    return CallOn(number, *kind, args);
  }
  if (*kind == Kind::kScan) {
    v1::ScanArgs args;
    args.set_space(options_.space);
    args.set_limit(kScanLimit);
    return CallOn(number, *kind, args);
  }
  v1::ClientCall call = Write(number, *kind, noted ? ledger_->Advance(number) : sequence);
  if (client != 0) {
    call.mutable_request()->set_client(client);
    call.mutable_request()->set_sequence(sequence);
  }
  return call;
}

void Workload::Failed(Kind kind, std::uint64_t record) const {
  if (ledger_ != nullptr && IsWrite(kind)) ledger_->Doubt(record);
}

Result<std::uint64_t> Workload::Check(const v1::Record& record) const {
  const auto loss = [&](std::string_view what) {
    return DataLoss(fmt::format("{}/{} {}", record.string_key(), record.key(), what));
  };
  const std::uint64_t number =
      NumberIn(record.string_key()) * options_.records_per_key + NumberIn(record.key());
  if (number >= records() || record.key() != RecordName(number) ||
      record.string_key() != KeyName(number / options_.records_per_key)) {
    return loss("was never written");
  }
  const auto holds = [&](std::uint8_t version) {
    return record.value() == Value(number, version, options_.value_bytes);
  };
  const std::optional<std::uint8_t> last =
      ledger_ == nullptr ? std::optional<std::uint8_t>(0) : ledger_->Version(number);
  if (last && holds(*last)) return number;
  for (std::uint8_t version = 0; version < Ledger::kVersions; ++version) {
    if (!holds(version)) continue;
    if (!last) return number;
    return loss(fmt::format("has version {} instead of {}", version, *last));
  }
  return loss("has a value that was never written");
}

}  // namespace etalon::bench
