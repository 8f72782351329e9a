#include "sidecar/exporter.h"

#include <chrono>
#include <ctime>
#include <nlohmann/json.hpp>
#include <utility>

#include "security/metrics.h"
#include "sidecar/status_json.h"

namespace etalon::sidecar {

namespace {

constexpr Duration kFresh = std::chrono::seconds(1);

const std::string& Either(const std::string& given, const std::string& told) {
  return given.empty() ? told : given;
}

}  // namespace

Exporter::Exporter(const Clock& clock, Logger& log, Identity identity, Ask ask,
                   AskSecurity ask_security)
    : clock_(clock),
      log_(log),
      given_(std::move(identity)),
      ask_(std::move(ask)),
      ask_security_(std::move(ask_security)) {}

Identity Exporter::Named(const v1::InfoResponse& info) const {
  return {Either(given_.collection, info.collection_name()),
          Either(given_.shard, info.shard_name()), Either(given_.replica, info.replica())};
}

std::shared_ptr<const Exporter::Answer> Exporter::Latest() {
  const std::scoped_lock lock(mutex_);
  if (answer_ && clock_.Now() - answered_ < kFresh) return answer_;
  Result<v1::InfoResponse> info = ask_();
  const Result<v1::SecurityInfo> secured =
      info.ok() && ask_security_ ? ask_security_() : v1::SecurityInfo();
  answered_ = clock_.Now();
  const bool was_up = answer_ && answer_->info.ok();
  if (!info.ok() && (was_up || !answer_))
    log_.Warning("storage_away", {{"why", info.status().ToString()}});
  if (info.ok() && !was_up)
    log_.Info("storage_answers", {{"replica", info->replica()}, {"version", info->version()}});
  Identity identity = info.ok() ? Named(*info) : answer_ ? answer_->identity : given_;
  answer_ = std::make_shared<Answer>(
      Answer{std::move(info), std::move(identity), secured.ok() ? *secured : v1::SecurityInfo()});
  return answer_;
}

metrics::Families Exporter::Families() {
  const auto answer = Latest();
  const Identity& identity = answer->identity;
  metrics::Families families =
      StorageFamilies(answer->info.ok() ? &answer->info.value() : nullptr, identity);
  security::AppendSecurityFamilies(security::Role::kStorage, LabelsOf(identity), answer->security,
                                   std::time(nullptr), &families);
  return families;
}

metrics::Page Exporter::Status() {
  const auto answer = Latest();
  metrics::Page page{.type = "application/json"};
  if (answer->info.ok()) {
    page.body = StatusJson(*answer->info);
  } else {
    page.code = 503;
    page.body = nlohmann::json{{"replica", answer->identity.replica},
                               {"error", answer->info.status().ToString()}}
                    .dump(2, ' ', false, nlohmann::json::error_handler_t::replace) +
                "\n";
  }
  return page;
}

}  // namespace etalon::sidecar
