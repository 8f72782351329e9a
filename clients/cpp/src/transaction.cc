#include <string>
#include <utility>

#include "changes.h"
#include "errors.h"
#include "etalon/client.h"

namespace etalon::client {

using internal::Named;

Transaction::Transaction(const ShardingKey& sharding_key) {
  *request_.mutable_sharding_key() = sharding_key.proto();
}

Transaction& Transaction::IfExists(std::string space, std::string key) {
  Named(request_.add_conditions(), std::move(space), std::move(key))->set_exists(true);
  return *this;
}

Transaction& Transaction::IfMissing(std::string space, std::string key) {
  Named(request_.add_conditions(), std::move(space), std::move(key))->set_exists(false);
  return *this;
}

Transaction& Transaction::IfEquals(std::string space, std::string key, std::string value) {
  Named(request_.add_conditions(), std::move(space), std::move(key))->set_equals(std::move(value));
  return *this;
}

Transaction& Transaction::Put(std::string space, std::string key, std::string value) {
  Named(request_.add_mutations(), std::move(space), std::move(key))->set_put(std::move(value));
  return *this;
}

Transaction& Transaction::Delete(std::string space, std::string key) {
  Named(request_.add_mutations(), std::move(space), std::move(key))->set_delete_(true);
  return *this;
}

api::v1::Change* Transaction::AddChange() {
  request_.add_mutations();
  return &changes_[request_.mutations_size() - 1];
}

Transaction& Transaction::Put(std::string space, std::string key, std::string value,
                              const Expiry& expiry) {
  api::v1::Change* change = Named(AddChange(), std::move(space), std::move(key));
  change->set_put(std::move(value));
  *change->mutable_expiry() = expiry.proto();
  return *this;
}

Transaction& Transaction::DeleteRange(std::string space, const KeyRange& range) {
  if (range.start.empty() && range.end.empty() && !range.prefix) unbounded_delete_ = true;
  *Named(AddChange(), std::move(space), "")->mutable_delete_range() = internal::ToProto(range);
  return *this;
}

Transaction& Transaction::DeleteAll() {
  AddChange()->set_delete_all(true);
  return *this;
}

Transaction& Transaction::Increment(std::string space, std::string key, std::int64_t by,
                                    const std::optional<Expiry>& expiry) {
  api::v1::Change* change = Named(AddChange(), std::move(space), std::move(key));
  change->set_increment(by);
  if (expiry) *change->mutable_expiry() = expiry->proto();
  return *this;
}

Transaction& Transaction::Touch(std::string space, std::string key,
                                const std::optional<Expiry>& expiry) {
  api::v1::Change* change = Named(AddChange(), std::move(space), std::move(key));
  change->set_touch(true);
  if (expiry) *change->mutable_expiry() = expiry->proto();
  return *this;
}

Result<api::v1::Request> Transaction::ToRequest() const {
  if (unbounded_delete_) {
    return internal::MalformedError(
        "DeleteRange needs a start, an end or a prefix; an empty prefix selects all keys");
  }
  api::v1::Request request;
  if (changes_.empty()) {
    *request.mutable_txn() = request_;
    return request;
  }
  api::v1::MutateRequest* mutate = request.mutable_mutate();
  *mutate->mutable_sharding_key() = request_.sharding_key();
  *mutate->mutable_conditions() = request_.conditions();
  for (int i = 0; i < request_.mutations_size(); ++i) {
    const api::v1::Mutation& mutation = request_.mutations(i);
    api::v1::Change* change = Named(mutate->add_changes(), mutation.space(), mutation.key());
    if (mutation.has_put()) {
      change->set_put(mutation.put());
    } else if (mutation.delete_()) {
      change->set_delete_(true);
    } else {
      *change = changes_.at(i);
    }
  }
  return request;
}

}  // namespace etalon::client
