#include "ctl/files/token_file.h"

#include <absl/strings/escaping.h>

#include <cstddef>
#include <filesystem>
#include <string>
#include <system_error>
#include <utility>

#include "common/text/text_reader.h"
#include "ctl/files/input_file.h"
#include "ctl/files/output_file.h"
#include "ctl/files/record.h"

namespace etalon::ctl {

Result<std::string> ReadTokenFile(const std::string& path) {
  constexpr std::size_t kMaxTokenFileBytes = std::size_t{4} << 20;
  std::error_code error;
  if (std::filesystem::symlink_status(path, error).type() ==
      std::filesystem::file_type::not_found) {
    return std::string();
  }
  ETALON_ASSIGN_OR_RETURN(auto file, InputFile::Open(path));
  ETALON_ASSIGN_OR_RETURN(auto reader, text::TextReader::Open(std::move(file), path));
  ETALON_ASSIGN_OR_RETURN(const std::string text, reader.ReadAll(kMaxTokenFileBytes));
  std::string token;
  const bool decoded = absl::Base64Unescape(text, &token);  // It skips white space.
  if (decoded && !token.empty()) return token;
  return reader.Error(
      1, std::string(decoded ? "the token file is empty" : "the token file is not in base64") +
             "; restore it, or delete it to start now and skip earlier changes");
}

Status WriteTokenFile(const std::string& path, const std::string& token) {
  ETALON_ASSIGN_OR_RETURN(const auto file, OutputFile::Create(path));
  ETALON_RETURN_IF_ERROR(file->Write(Base64(token) + "\n"));
  return file->Commit();
}

}  // namespace etalon::ctl
