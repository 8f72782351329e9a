#include "ctl/output.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <cmath>
#include <cstdio>

namespace etalon::ctl {

Cell Unknown() { return {"?", nullptr}; }
Cell None() { return {"-", nullptr}; }
Cell YesNo(bool yes) { return {yes ? "yes" : "no", yes}; }
Cell Bytes(std::uint64_t bytes) { return {HumanBytes(bytes), bytes}; }
Cell Rounded(double number) { return {fmt::format("{:.0f}", number), number}; }
Cell Percent(double ratio) {
  if (std::isinf(ratio)) return "inf";
  return {fmt::format("{:.1f}%", ratio * 100), ratio * 100};
}

Column::Column(const char* h) : head(h), key(h) {
  std::transform(key.begin(), key.end(), key.begin(),
                 [](unsigned char c) { return std::tolower(c); });
}

std::string Table::Text() const {
  std::vector<std::size_t> width;
  for (const Column& column : columns_) width.push_back(column.head.size());
  for (const auto& row : rows_) {
    for (std::size_t i = 0; i < row.size(); ++i) width[i] = std::max(width[i], row[i].text.size());
  }
  std::string out;
  const auto add = [&](std::size_t i, const std::string& text) {
    const bool last = i + 1 == columns_.size();
    out += fmt::format("{:<{}}", text, last ? 0 : width[i] + 2) + (last ? "\n" : "");
  };
  for (std::size_t i = 0; i < columns_.size(); ++i) add(i, columns_[i].head);
  for (const auto& row : rows_) {
    for (std::size_t i = 0; i < row.size(); ++i) add(i, row[i].text);
  }
  return out;
}

nlohmann::json Table::Json() const {
  auto out = nlohmann::json::array();
  for (const auto& row : rows_) {
    nlohmann::json object;
    for (std::size_t i = 0; i < row.size(); ++i) object[columns_[i].key] = row[i].value;
    out.push_back(std::move(object));
  }
  return out;
}

void Table::Print(Format format) const {
  if (format == Format::kJson) return PrintJson(Json());
  const std::string text = Text();
  std::fwrite(text.data(), 1, text.size(), stdout);
}

std::string JsonText(const nlohmann::json& value) {
  // Records hold any bytes, JSON text does not.
  return value.dump(2, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

void PrintJson(const nlohmann::json& value) {
  const std::string text = JsonText(value);
  std::fwrite(text.data(), 1, text.size(), stdout);
}

void PrintResult(Format format, const std::string& line, const nlohmann::json& result) {
  if (format == Format::kJson) return PrintJson(result);
  std::fwrite(line.data(), 1, line.size(), stdout);
  std::fputc('\n', stdout);
}

std::string Count(std::uint64_t count, const std::string& noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string HumanBytes(std::uint64_t n) {
  const char* units[] = {"B", "KiB", "MiB", "GiB", "TiB"};
  double value = static_cast<double>(n);
  int unit = 0;
  while (value >= 1024 && unit < 4) value /= 1024, ++unit;
  return unit == 0 ? fmt::format("{} B", n) : fmt::format("{:.1f} {}", value, units[unit]);
}

std::string HumanMillis(std::uint64_t millis) {
  if (millis < 10'000) return fmt::format("{} ms", millis);
  if (millis < 600'000) return fmt::format("{} s", millis / 1000);
  return fmt::format("{} min", millis / 60'000);
}

int ExitCode(const Status& status) {
  if (status.reason() == Reason::kCursorExpired || status.reason() == Reason::kHistoryChanged) {
    return kExitFeedGap;
  }
  switch (status.code()) {
    case Code::kOk:
      return 0;
    case Code::kInvalidArgument:
    case Code::kOutOfRange:
    case Code::kUnimplemented:
      return 2;
    case Code::kNotFound:
      return 3;
    case Code::kUnavailable:
    case Code::kDeadlineExceeded:
    case Code::kResourceExhausted:
      return 4;
    case Code::kFailedPrecondition:
    case Code::kAborted:
    case Code::kAlreadyExists:
      return 5;
    case Code::kCancelled:
    case Code::kUnknown:
    case Code::kPermissionDenied:
    case Code::kInternal:
    case Code::kDataLoss:
    case Code::kUnauthenticated:
      return 1;
  }
  return 1;
}

}  // namespace etalon::ctl
