// Large incompressible records, one per customer. A few make a bucket move as a table file.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "common/bytes.h"
#include "common/random.h"
#include "tests/collection/calls.h"
#include "tests/collection/collection.h"

namespace etalon::e2e {

class BulkRecords {
 public:
  static constexpr std::size_t kValueBytes = 32U << 10U;

  explicit BulkRecords(Collection& collection) : collection_(collection) {}

  // Every call writes a different value.
  void Put(const std::string& customer) {
    std::string value;
    while (value.size() < kValueBytes) PutBe64(&value, random_.Next());
    Write(WriteCall("put", customer, "accounts", "bulk", value));
    values_[customer] = std::move(value);
  }
  void Delete(const std::string& customer) {
    v1::DeleteArgs args;
    args.set_space("accounts");
    args.set_key("bulk");
    Write(MakeCall(customer, "delete", args));
    values_[customer].reset();
  }

  void ExpectAllStored() {
    for (const auto& [customer, value] : values_) {
      const auto found =
          ReadGet(collection_.router().Call(GetCall(customer, "accounts", "bulk"), kCallDeadline));
      ASSERT_TRUE(found.ok()) << customer << ": " << found.status().ToString();
      ASSERT_TRUE(*found == value) << "the record of " << customer << " is not as written";
    }
  }

 private:
  // The request ID lets the router retry.
  void Write(v1::ClientCall call) {
    SetRequest(&call, random_.NextId(), 1);
    const Status status = collection_.router().Call(call, kCallDeadline).status();
    ASSERT_TRUE(status.ok()) << status.ToString();
  }

  Collection& collection_;
  Random random_{1};
  std::map<std::string, std::optional<std::string>> values_;
};

}  // namespace etalon::e2e
