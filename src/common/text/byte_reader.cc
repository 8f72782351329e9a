#include "common/text/byte_reader.h"

#include <fmt/format.h>

namespace etalon::text {
namespace {

class InMemory : public ByteSource {
 public:
  InMemory(std::string_view bytes, std::size_t chunk) : rest_(bytes), chunk_(chunk) {}

  Status Read(std::string* out) override {
    const std::string_view piece = rest_.substr(0, chunk_);
    out->append(piece);
    rest_.remove_prefix(piece.size());
    return OkStatus();
  }

 private:
  std::string_view rest_;
  const std::size_t chunk_;
};

}  // namespace

std::unique_ptr<ByteSource> MemorySource(std::string_view bytes, std::size_t chunk) {
  return std::make_unique<InMemory>(bytes, chunk);
}

std::string_view ByteReader::Peek(std::size_t count) {
  while (buffer_.size() - position_ < count && !ended_) {
    buffer_.erase(0, position_);
    discarded_ += std::exchange(position_, 0);
    const std::size_t before = buffer_.size();
    status_ = source_->Read(&buffer_);
    ended_ = !status_.ok() || buffer_.size() == before;
  }
  return std::string_view(buffer_).substr(position_);
}

Result<std::string> ByteReader::ReadAll(std::size_t limit) {
  const std::string_view all = Peek(limit + 1);
  if (all.size() > limit) {
    return Status(Code::kOutOfRange, Reason::kTooLarge,
                  fmt::format("the file is too large: at most {} bytes are allowed", limit));
  }
  ETALON_RETURN_IF_ERROR(status_);
  Skip(all.size());
  return std::string(all);
}

double ByteReader::ConsumedFraction() const {
  const std::uint64_t read = discarded_ + buffer_.size();
  return read == 0 ? 0 : static_cast<double>(discarded_ + position_) / static_cast<double>(read);
}

}  // namespace etalon::text
