#pragma once

#include <memory>
#include <utility>

namespace etalon {

// Ties callbacks to the lifetime of an object or of one of its activities. A callback that is bound
// to a scope does nothing once the scope has been destroyed or has canceled it, so it may capture
// `this`:
//
//   executor_.Post(tasks_.Bind([this] { Flush(); }));
//
// Threads: a scope and its callbacks are used on the owner's executor. A bound callback may be
// moved, copied and destroyed on any thread.
class TaskScope {
 public:
  // For code that calls something which may destroy or cancel the scope, and continues afterwards.
  class Token {
   public:
    bool canceled() const { return alive_.expired(); }

   private:
    friend class TaskScope;
    explicit Token(std::weak_ptr<const void> alive) : alive_(std::move(alive)) {}

    std::weak_ptr<const void> alive_;
  };

  TaskScope() = default;
  TaskScope(const TaskScope&) = delete;
  TaskScope& operator=(const TaskScope&) = delete;

  // The result takes the arguments of `callback` and returns nothing.
  template <typename Callback>
  auto Bind(Callback callback) const {
    return [token = token(), callback = std::move(callback)](auto&&... arguments) mutable -> void {
      if (!token.canceled()) callback(std::forward<decltype(arguments)>(arguments)...);
    };
  }

  Token token() const { return Token(alive_); }

  // Cancels every callback and token so far. New ones are not affected.
  void CancelAll() {
    if (alive_ != nullptr) alive_ = std::make_shared<char>();
  }

  // Cancels every callback and token, including future ones.
  void Close() { alive_.reset(); }

 private:
  std::shared_ptr<const void> alive_ = std::make_shared<char>();
};

}  // namespace etalon
