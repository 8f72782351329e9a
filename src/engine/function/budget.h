// Owns a Lua state and enforces the limits of its runs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "common/status.h"
#include "common/time.h"
#include "engine/function/failure.h"
#include "engine/function/interpreter.h"
#include "engine/function/lua_api.h"
#include "env/clock.h"

namespace etalon::function {

// How many bytes cost one step when they are only copied, and when each one is examined.
inline constexpr std::size_t kCopiedBytesPerStep = 64;
inline constexpr std::size_t kScannedBytesPerStep = 8;

// A hook counts Lua instructions, and the allocator counts memory. Hooks do not fire in C
// functions, so these report their work with Charge.
//
// A run that has exceeded a limit or was aborted stays failed: every further instruction and every
// Charge raises an error, whatever catches the previous one.
class Budget {
 public:
  explicit Budget(const Clock& clock);
  ~Budget();
  Budget(const Budget&) = delete;
  Budget& operator=(const Budget&) = delete;

  static Budget& Of(lua_State* lua) { return **static_cast<Budget**>(lua_getextraspace(lua)); }
  lua_State* lua() const { return lua_; }

  // Start and Finish enclose a run, outside protected mode. Nothing is limited between runs.
  void Start(const Limits& limits);
  // Returns why the run was stopped, or OK. Frees its memory at once if it took much.
  Status Finish();

  // Raises an error if the run has failed. May collect garbage.
  void Charge(std::uint64_t steps) {
    steps_ += steps;
    if (steps_ >= next_check_) Check();
  }
  // Like Charge, but always reads the clock.
  void Check();
  // Each fails the run and raises an error.
  [[noreturn]] void Abort(Status status);
  [[noreturn]] void ExceedMemory();
  [[noreturn]] void ExceedResultSize();

  bool failed() const { return !failure_.ok() || refused_.has_value(); }
  const Limits& limits() const { return limits_; }
  std::uint64_t steps() const { return steps_; }
  std::size_t heap_bytes() const { return heap_bytes_; }
  // Where the outermost Lua function last returned.
  const SourceLine& last_return() const { return last_return_; }

 private:
  // Precedes each block, so that freeing the garbage of an earlier run earns this run nothing.
  struct BlockHeader {
    std::uint32_t run = 0;
    std::uint32_t charged = 0;
  };
  struct Request {
    const void* block;
    std::size_t size;
    bool operator==(const Request&) const = default;
  };

  static void* Allocate(void* self, void* block, std::size_t old_size, std::size_t new_size);
  static void Hook(lua_State* lua, lua_Debug* event);
  void* Resize(void* block, std::size_t old_size, std::size_t new_size);
  bool Admit(const Request& request, std::size_t growth);
  void SetHookInterval(int instructions);
  void CheckClock();
  void Fail(Status status);
  void FailForMemory();
  [[noreturn]] void RaiseFailure();
  void CollectAll();

  const Clock& clock_;
  lua_State* lua_ = nullptr;
  std::size_t heap_bytes_ = 0;
  std::size_t idle_heap_bytes_ = 0;  // The libraries and compiled modules.
  std::uint32_t run_ = 0;
  bool running_ = false;

  Limits limits_;
  SteadyTime started_;
  std::uint64_t steps_ = 0;
  std::uint64_t next_check_ = 0;
  int hook_interval_ = 0;
  std::size_t run_bytes_ = 0;
  std::size_t next_collection_ = 0;
  // Lua repeats most refused requests after a full collection. Until then the refusal is not final.
  std::optional<Request> refused_;
  Status failure_;
  bool aborted_ = false;  // The failure is the caller's, and is returned unchanged.
  SourceLine failed_at_;
  std::string traceback_;
  SourceLine last_return_;
};

}  // namespace etalon::function
