// Iteration over results that arrive in pages.
#pragma once

#include <cstddef>
#include <functional>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "etalon/result.h"

namespace etalon::client {

// The items of a scan, map call or watch, fetched as they are consumed. After a failure it resumes
// on any router, without gaps or repeats. Check error() after the last item. Use it from one thread
// at a time. Destroying it cancels the call.
template <class Item>
class Cursor {
 public:
  // Returns the next page, or an empty one at the end.
  using Fetch = std::function<Result<std::vector<Item>>()>;

  class Iterator {
   public:
    using value_type = Item;
    using difference_type = std::ptrdiff_t;

    explicit Iterator(Cursor* cursor) : cursor_(cursor), item_(cursor->Next()) {}
    Item& operator*() const { return *item_; }
    Iterator& operator++() {
      item_ = cursor_->Next();
      return *this;
    }
    void operator++(int) { ++*this; }
    bool operator==(std::default_sentinel_t) const { return item_ == nullptr; }

   private:
    Cursor* cursor_;
    Item* item_;
  };

  explicit Cursor(Fetch fetch) : fetch_(std::move(fetch)) {}
  Cursor(Cursor&&) noexcept = default;
  Cursor& operator=(Cursor&&) noexcept = default;

  // The next item, valid until the next call. Null at the end and after an error.
  Item* Next() {
    if (next_ == page_.size() && fetch_) {
      Result<std::vector<Item>> page = fetch_();
      if (!page.ok()) error_ = page.error();
      page_ = page.ok() ? *std::move(page) : std::vector<Item>();
      next_ = 0;
      if (page_.empty()) fetch_ = nullptr;
    }
    return next_ < page_.size() ? &page_[next_++] : nullptr;
  }
  Iterator begin() { return Iterator(this); }
  std::default_sentinel_t end() const { return {}; }

  // Why the iteration ended early, if it did.
  const std::optional<Error>& error() const { return error_; }

 private:
  Fetch fetch_;
  std::vector<Item> page_;
  std::size_t next_ = 0;
  std::optional<Error> error_;
};

}  // namespace etalon::client
