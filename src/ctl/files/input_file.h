#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "common/status.h"
#include "common/text/byte_reader.h"
#include "env/posix/fd.h"

namespace etalon::ctl {

// A file, a pipe or standard input.
class InputFile : public text::ByteSource {
 public:
  // The path "-" is standard input. Fails with NOT_FOUND.
  static Result<std::unique_ptr<InputFile>> Open(const std::string& path);
  InputFile(Fd fd, std::string name);

  Status Read(std::string* out) override;

  const std::string& name() const { return name_; }  // for messages
  // The part of the file that has been read, from 0 to 1. It is 0 if the size is unknown.
  double ReadFraction() const;

 private:
  Fd fd_;
  std::string name_;
  std::uint64_t size_ = 0;
  std::uint64_t read_ = 0;
};

}  // namespace etalon::ctl
