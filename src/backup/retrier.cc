#include "backup/retrier.h"

#include <string>

namespace etalon::backup {

bool IsPermanent(const Status& failure) {
  switch (failure.code()) {
    case Code::kInvalidArgument:
    case Code::kPermissionDenied:
    case Code::kUnauthenticated:
    case Code::kUnimplemented:
      return true;
    default:
      return failure.reason() == Reason::kNonEmpty;
  }
}

Status Retrier::Pause(const Status& failure) {
  ETALON_RETURN_IF_ERROR(runtime_.Interrupted());
  if (failure.code() == Code::kUnimplemented) {
    return failure.Annotate("a storage runs a version without backups; upgrade the collection");
  }
  if (IsPermanent(failure)) return failure;
  const SteadyTime now = runtime_.Now();
  if (!failing_since_) failing_since_ = now;
  if (now - *failing_since_ >= patience_) {
    const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(patience_).count();
    return Unavailable(failure.reason(),
                       "no progress for " + std::to_string(seconds) + " s: " + failure.message());
  }
  runtime_.OnRetry(failure);
  runtime_.Sleep(backoff_.Next(random_));
  return runtime_.Interrupted();
}

void Retrier::Reset() {
  backoff_.Reset();
  failing_since_.reset();
}

}  // namespace etalon::backup
