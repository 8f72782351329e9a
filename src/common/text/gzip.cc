#include "common/text/gzip.h"

#define ZLIB_CONST
#include <zlib.h>

#include <utility>

#include "common/check.h"

namespace etalon::text {
namespace {

class GzipSource : public ByteSource {
 public:
  explicit GzipSource(ByteReader input) : input_(std::move(input)) {
    constexpr int kGzipHeader = 16;
    const int code = inflateInit2(&stream_, MAX_WBITS + kGzipHeader);
    ETALON_CHECK(code == Z_OK, "zlib cannot be initialized");
  }
  GzipSource(const GzipSource&) = delete;
  GzipSource& operator=(const GzipSource&) = delete;
  ~GzipSource() override { inflateEnd(&stream_); }

  Status Read(std::string* out) override {
    const std::size_t before = out->size();
    while (out->size() == before) {
      const std::string_view in = input_.Peek();
      if (in.empty() && !in_member_) return input_.status();
      out->resize(before + kChunkBytes);
      stream_.next_in = reinterpret_cast<const Bytef*>(in.data());
      stream_.avail_in = static_cast<uInt>(in.size());
      stream_.next_out = reinterpret_cast<Bytef*>(out->data() + before);
      stream_.avail_out = kChunkBytes;
      const int code = inflate(&stream_, Z_NO_FLUSH);
      out->resize(out->size() - stream_.avail_out);
      input_.Skip(in.size() - stream_.avail_in);
      in_member_ = code != Z_STREAM_END;
      if (code == Z_STREAM_END) {
        inflateReset(&stream_);
      } else if (code == Z_BUF_ERROR) {  // no progress, which means that the input has ended
        ETALON_RETURN_IF_ERROR(input_.status());
        return InvalidArgument("the gzip data is truncated; copy or create the file again");
      } else if (code != Z_OK) {
        return InvalidArgument(std::string("the gzip data is corrupt: ") +
                               (stream_.msg != nullptr ? stream_.msg : zError(code)));
      }
    }
    return OkStatus();
  }

 private:
  ByteReader input_;
  z_stream stream_{};
  bool in_member_ = false;
};

}  // namespace

std::unique_ptr<ByteSource> Gunzip(ByteReader compressed) {
  return std::make_unique<GzipSource>(std::move(compressed));
}

}  // namespace etalon::text
