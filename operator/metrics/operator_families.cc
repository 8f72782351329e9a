#include "operator/metrics/operator_families.h"

#include <chrono>
#include <cmath>

#include "operator/metrics/progress.h"

namespace etalon::controller {
namespace {

void AddBackupSamples(const BackupMetrics& backup, metrics::Samples* out) {
  const auto add = [out](metrics::FamilyName name, std::optional<double> value) {
    if (value) out->Add(name, *value);
  };
  add("etalon_backup_schedule_start_timestamp_seconds", backup.schedule_start);
  add("etalon_backup_last_success_timestamp_seconds", backup.last_success);
  add("etalon_backup_last_failure_timestamp_seconds", backup.last_failure);
  add("etalon_backup_last_duration_seconds", backup.duration_seconds);
  const auto add_size = [out](const char* size, std::optional<double> value) {
    if (value) out->Add("etalon_backup_last_size_bytes", {size}, *value);
  };
  add_size("uncompressed", backup.bytes);
  add_size("stored", backup.stored_bytes);
  add_size("uploaded", backup.uploaded_bytes);
  add("etalon_backup_verification_failed", backup.verification_failed);
  add("etalon_backup_retention_failed", backup.retention_failed);
}

void AddArchiveSamples(const ArchiveState& archive, const CollectionFacts& facts,
                       metrics::Samples* out) {
  out->Add("etalon_archive_interval_seconds", archive.interval_seconds);
  if (facts.unix_now) {
    const std::chrono::duration<double> waited = facts.now - archive.since;
    out->Add("etalon_archive_start_timestamp_seconds",
             std::round(*facts.unix_now - waited.count()));
  }
  if (archive.archived_millis != 0) {
    out->Add("etalon_archive_timestamp_seconds",
             static_cast<double>(archive.archived_millis) / 1000);
  }
  if (archive.window != 0) out->Add("etalon_archive_base_missing", archive.needs_base);
}

double LoadedRatio(const RestoreReport& restore) {
  if (restore.total_bytes == 0) return 0;
  return static_cast<double>(restore.loaded_bytes) / static_cast<double>(restore.total_bytes);
}

}  // namespace

metrics::Families CollectionFamilies(const std::vector<CollectionFacts>& collections) {
  metrics::Samples out;
  for (const CollectionFacts& one : collections) {
    if (one.report == nullptr) continue;
    const Report& report = *one.report;
    out.SetSubject({{"namespace", one.ns}, {"collection", one.name}});
    for (const Condition& condition : report.conditions)
      out.Add("etalon_collection_condition", {condition.type, StatusName(condition.status)}, 1);
    if (report.modulus != 0) out.Add("etalon_collection_buckets_expected", report.modulus);
    if (report.format != 0) out.Add("etalon_collection_format", report.format);
    if (report.supported_format != 0)
      out.Add("etalon_collection_supported_format", report.supported_format);
    if (const auto remaining = RemainingBuckets(report))
      out.Add("etalon_reshard_remaining_buckets", *remaining);
    if (report.moves && report.moves->speed && report.moves->speed->millis_left) {
      out.Add("etalon_reshard_remaining_seconds",
              static_cast<double>(*report.moves->speed->millis_left) / 1000);
    }
    if (one.last_progress)
      out.Add("etalon_reshard_last_progress_timestamp_seconds", *one.last_progress);
    const auto add_expiry = [&](const char* certificate, std::int64_t not_after) {
      if (not_after == 0 || !one.unix_now) return;
      out.Add("etalon_collection_certificate_expiry_seconds", {certificate},
              static_cast<double>(not_after) - *one.unix_now);
    };
    add_expiry("leaf", report.expiry.leaf);
    add_expiry("ca", report.expiry.ca);
    AddBackupSamples(one.backup, &out);
    if (report.archive) AddArchiveSamples(*report.archive, one, &out);
    if (report.restore) out.Add("etalon_restore_progress_ratio", LoadedRatio(*report.restore));
    if (const Condition* blocked = report.Find("ScaleDownBlocked")) {
      out.Add("etalon_scale_down_blocked", {blocked->reason},
              blocked->status == ConditionStatus::kTrue);
    }
  }
  return out.Take();
}

metrics::Families OperatorFamilies(const OperatorFacts& facts) {
  metrics::Samples out;
  out.Add("etalon_build_info", {facts.version}, 1);
  out.Add("etalon_operator_leader", facts.leader);
  out.Add("etalon_operator_queue_length", facts.queue_length);
  out.Add("etalon_operator_reconciles_total", {"ok"}, facts.reconciles_ok);
  out.Add("etalon_operator_reconciles_total", {"failed"}, facts.reconciles_failed);
  out.AddHistogram("etalon_operator_reconcile_duration_seconds", facts.reconcile_seconds.ToProto());
  out.Add("etalon_operator_applies_total", {"changed"}, facts.applies_changed);
  out.Add("etalon_operator_applies_total", {"unchanged"}, facts.applies_unchanged);
  out.Add("etalon_operator_api_requests_total", facts.api.requests);
  out.Add("etalon_operator_api_failures_total", facts.api.failures);
  out.Add("etalon_operator_api_throttled_total", facts.api.throttled);
  for (const auto& [resource, informer] : facts.informers) {
    out.Add("etalon_operator_lists_total", {resource}, informer.lists);
    out.Add("etalon_operator_watches_total", {resource}, informer.watches);
    out.Add("etalon_operator_watch_events_total", {resource}, informer.events);
    out.Add("etalon_operator_undecodable_objects_total", {resource}, informer.undecodable);
  }
  return out.Take();
}

}  // namespace etalon::controller
