#include "operator/platform/local/local_platform.h"

#include <fmt/format.h>
#include <signal.h>
#include <time.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "common/address.h"
#include "common/exit_codes.h"
#include "common/termination.h"
#include "env/posix/deployment.h"
#include "operator/platform/local/ports.h"
#include "operator/security/secret_names.h"

namespace etalon::controller {
namespace {

constexpr char kNode[] = "local";
constexpr char kSecurityVariable[] = "ETALON_SECURITY_DIR";

std::string AddressOf(const ProcessRecord& record) {
  return JoinHostPort(record.host, record.port);
}

CtlRunner::Paths CtlPaths(const LocalOptions& options, const Records& records, const char* log) {
  return {.program = options.bin_dir + "/etalonctl",
          .data = options.data_dir,
          .manifest = options.manifest,
          .secrets = records.SecretsPath(),
          .log = records.LogPath(log)};
}

Status Stopped(CtlRunner* runner) {
  runner->Stop();
  return OkStatus();
}

}  // namespace

LocalPlatform::LocalPlatform(LocalOptions options, Records records, Random random, Logger& log)
    : options_(std::move(options)),
      deployment_name_(DeploymentNameOfDirectory(options_.data_dir)),
      records_(std::move(records)),
      random_(random),
      log_(log),
      restore_(CtlPaths(options_, records_, "restore")),
      archiver_(CtlPaths(options_, records_, "archiver")),
      base_(CtlPaths(options_, records_, "base")) {
  const std::map<std::string, ProcessRecord> known = records_.processes();
  for (const auto& [name, record] : known) {
    if (record.port == 0) continue;
    ProcessRecord own = record;
    own.process = OwnProcess(record);
    // Even if the record cannot be written, no signal may go to the process of another directory.
    if (!own.process) records_.DisownProcess(name);
    if (own.process && !record.process)
      log_.Info("process_found", {{"process", name}, {"pid", own.process.pid}});
    lives_[name].secured =
        IsAlive(own.process) && !VariableOf(own.process, kSecurityVariable).value_or("").empty();
    // All addresses are settled now, so that one topology names them before any process starts.
    Status status = IsAlive(own.process) ? OkStatus() : AssignAddress(&own);
    if (const Status written = records_.PutProcess(own); status.ok()) status = written;
    if (!status.ok()) log_.Warning("record_failed", {{"process", name}, {"why", status.message()}});
  }
}

ProcessId LocalPlatform::OwnProcess(const ProcessRecord& record) const {
  // An operator that ended between the start of a process and the note of its number left one that
  // is found by its flags.
  const ProcessId process =
      record.process
          ? record.process
          : FindProcess({"--name", record.name, "--collection",
                         ToHex(records_.collection().value()), "--listen", AddressOf(record)});
  if (!IsAlive(process)) return process;
  if (const auto deployment = VariableOf(process, kDeploymentVariable))
    return *deployment == deployment_name_ ? process : ProcessId();
  // Version 0.1.0 started it, so only its paths tell. If they are gone, the directory was moved.
  const bool router = record.kind == ProcessKind::kRouter;
  const std::filesystem::path path = FlagOf(process, router ? "--topology" : "--data").value_or("");
  const std::string theirs =
      DeploymentNameOfDirectory(router ? path.parent_path() : path.parent_path().parent_path());
  return theirs.empty() || theirs == deployment_name_ ? process : ProcessId();
}

Status LocalPlatform::AssignAddress(ProcessRecord* record) const {
  std::set<std::uint16_t> taken;
  for (const auto& [name, other] : records_.processes()) {
    if (name != record->name) taken.insert(other.port);
  }
  record->host = options_.host;
  if (record->port == 0 || taken.contains(record->port) ||
      !IsPortFree(record->port, record->host)) {
    ETALON_ASSIGN_OR_RETURN(record->port, ChoosePort(options_.base_port, taken, record->host));
  }
  return OkStatus();
}

// ---- what is seen
// ---------------------------------------------------------------------------------------------------------

Observed LocalPlatform::Observe(SteadyTime now) {
  Look(now);
  Observed seen;
  seen.collection = records_.collection();
  seen.recorded_adoption = records_.adopted();
  seen.deployment = DeploymentNamed(deployment_name_);
  seen.topologies = records_.topologies();
  seen.settings = records_.settings();
  seen.forms = records_.forms();
  seen.doomed = records_.doomed();
  seen.recorded_format = records_.format();
  seen.recorded_restore = records_.restored();
  seen.restore_run = restore_.Observe();
  seen.archiver = archiver_.Observe();
  seen.base_run = base_.Observe();
  if (backup_ && (!backup_->continuous || !backup_->schedule.empty())) {
    seen.problems.push_back(
        {Problem::kNoEffect, "NoEffect",
         fmt::format("spec.backup{} has no effect, because scheduled backups need Kubernetes: "
                     "remove it, and run `etalonctl backup create` instead",
                     backup_->continuous ? ".schedule" : "")});
  }
  seen.programs = programs_;
  seen.function_source = function_source_;
  std::map<std::string, StorageSeen> storages;
  std::map<std::string, RouterSeen> routers;
  const bool mounted = security_.mounted();
  // If nothing runs, security needs no steps: every process can start with its directory.
  const bool starts_secured =
      mounted || (security_.wanted && std::ranges::none_of(lives_, [](const auto& one) {
                    return one.second.state == ProcessState::kUp;
                  }));
  for (const auto& [name, record] : records_.processes()) {
    const Life& life = lives_[name];
    Process process;
    process.state = life.state;
    if (record.port != 0) process.address = AddressOf(record);
    process.node = kNode;
    if (const auto zone = zones_.find(name); zone != zones_.end()) process.zone = zone->second;
    process.restart_at = life.restart_at;
    process.last_words = life.last_words;
    process.secured = life.state == ProcessState::kUp ? life.secured : starts_secured;
    if (life.state == ProcessState::kUp) {
      const std::string& version = VersionOf(record.kind);
      process.outdated = (!version.empty() && version != record.version) || life.secured != mounted;
      process.instance = std::to_string(record.process.pid);
      process.stopping = record.ending != Ending::kNone;
    }
    process.disk_lost = life.corrupt_disk.has_value();
    process.disk_foreign = life.disk_foreign;
    if (record.kind == ProcessKind::kRouter) {
      routers[name].process = std::move(process);
    } else {
      StorageSeen& storage = storages[name];
      storage.uid = record.uid;
      storage.shard = record.shard;
      storage.process = std::move(process);
    }
  }
  if (records_.topologies().empty()) {
    seen.had_data = !routers.empty() || !records_.forms().empty();
    seen.shards_with_volumes = records_.ShardsWithDisks();
  }
  seen.storages = std::move(storages);
  seen.routers = std::move(routers);
  return seen;
}

bool LocalPlatform::HasNews() const {
  const auto& all = records_.processes();
  return std::any_of(all.begin(), all.end(), [](const auto& known) {
    const ProcessId& process = known.second.process;
    return process && !IsRunningChild(process) && !IsAlive(process);
  });
}

// Notices ends, and brings those that are wanted to their own.
void LocalPlatform::Look(SteadyTime now) {
  const std::map<std::string, ProcessRecord> records = records_.processes();
  for (const auto& [name, record] : records) {
    Life& life = lives_[name];
    if (IsAlive(record.process)) {
      life.state = ProcessState::kUp;
      if (record.ending == Ending::kNone) continue;
      if (life.kill_at == SteadyTime::max()) {  // begun by an operator before this one
        SendSignal(record.process, SIGTERM);
        life.kill_at = now + (record.kind == ProcessKind::kRouter ? options_.router_grace
                                                                  : options_.storage_grace);
      }
      if (life.kill_at <= now) SendSignal(record.process, SIGKILL);
      continue;
    }
    if (record.process) NoteEnd(now, record);
    if (life.corrupt_disk && life.corrupt_disk->WasRestored(now)) {
      log_.Info("volume_restored", {{"process", name}});
      life.corrupt_disk.reset();
    }
    if (record.ending == Ending::kNone) continue;
    if (Status status = FinishEnding(now, records_.processes().at(name)); !status.ok()) {
      log_.Warning("ending_failed", {{"process", name}, {"why", status.message()}});
    }
  }
}

void LocalPlatform::NoteEnd(SteadyTime now, const ProcessRecord& record) {
  Life& life = lives_[record.name];
  life.state = ProcessState::kDown;
  const std::optional<Exit> exit = Reap(record.process);
  const std::string line = LastLine(records_.LogPath(record.name));
  life.last_words = (exit ? exit->words : std::string("the process no longer exists")) +
                    (line.empty() ? "" : ", termination message: " + line);
  const int code = record.kind == ProcessKind::kStorage && exit ? exit->code : 0;
  if (code == kExitDiskLost) life.corrupt_disk.emplace(records_.DiskPath(record.name), now);
  life.disk_foreign = EndedWithForeignDisk(code, line);
  if (!life.backoff || now - life.started > options_.stable_after) {
    life.backoff.emplace(options_.first_restart, options_.last_restart);
  }
  life.restart_at = now + life.backoff->Next(random_);
  if (record.ending == Ending::kNone)
    log_.Warning("process_ended", {{"process", record.name}, {"how", life.last_words}});
  ProcessRecord ended = record;
  ended.process = {};
  if (Status status = records_.PutProcess(ended); !status.ok()) {
    log_.Warning("record_failed", {{"process", record.name}, {"why", status.message()}});
  }
}

Status LocalPlatform::FinishEnding(SteadyTime now, ProcessRecord record) {
  lives_[record.name].kill_at = SteadyTime::max();
  switch (record.ending) {
    case Ending::kNone:
      return OkStatus();
    case Ending::kReplace:
    case Ending::kEmpty:
      ETALON_RETURN_IF_ERROR(record.ending == Ending::kEmpty ? records_.EmptyDisk(record)
                                                             : records_.PutDiskAside(record));
      [[fallthrough]];
    case Ending::kRestart:
      record.ending = Ending::kNone;
      return Start(now, std::move(record));
    case Ending::kDiscard:
      ETALON_RETURN_IF_ERROR(records_.PutDiskAside(record));
      break;
    case Ending::kRemove:
      break;
  }
  lives_.erase(record.name);
  return records_.RemoveProcess(record.name);
}

// ---- what is done
// ---------------------------------------------------------------------------------------------------------

Status LocalPlatform::Do(SteadyTime now, const Action& action) {
  const auto start = [&](ProcessRecord record) -> Status {
    if (const auto it = records_.processes().find(record.name); it != records_.processes().end()) {
      if (IsAlive(it->second.process) || it->second.ending != Ending::kNone) return OkStatus();
      record = it->second;
    }
    return Start(now, std::move(record));
  };
  if (const auto* a = std::get_if<StartStorage>(&action)) {
    ProcessRecord record;
    record.name = a->name;
    record.shard = a->shard;
    record.uid = a->uid;
    return start(std::move(record));
  }
  if (const auto* a = std::get_if<StartRouter>(&action)) {
    ProcessRecord record;
    record.name = a->name;
    record.kind = ProcessKind::kRouter;
    return start(std::move(record));
  }
  if (const auto* a = std::get_if<StopStorage>(&action)) {
    return BeginEnding(now, a->name, a->discard ? Ending::kDiscard : Ending::kRemove);
  }
  if (const auto* a = std::get_if<StopShard>(&action))
    return EndShard(now, a->shard, Ending::kRemove);
  if (const auto* a = std::get_if<StopRouter>(&action))
    return BeginEnding(now, a->name, Ending::kRemove);
  if (const auto* a = std::get_if<RestartRouter>(&action))
    return BeginEnding(now, a->name, Ending::kRestart);
  if (const auto* a = std::get_if<RestartStorage>(&action))
    return BeginEnding(now, a->name, Ending::kRestart);
  if (const auto* a = std::get_if<ReplaceDisk>(&action)) {
    const auto it = records_.processes().find(a->name);
    if (it == records_.processes().end()) return OkStatus();
    if (a->instance == std::to_string(it->second.process.pid))
      return BeginEnding(now, a->name, a->frees_space ? Ending::kEmpty : Ending::kReplace);
    if (IsAlive(it->second.process))
      return FailedPrecondition(Reason::kNone,
                                a->name + " is still running, so its disk cannot be replaced");
    ETALON_RETURN_IF_ERROR(records_.PutDiskAside(it->second));
    lives_[a->name] = {};
    return OkStatus();
  }
  if (const auto* a = std::get_if<CreateTopology>(&action))
    return records_.AddTopology(a->topology);
  if (const auto* a = std::get_if<CreateSettings>(&action))
    return records_.AddSettings(a->settings);
  if (const auto* a = std::get_if<CreateForm>(&action)) return records_.AddForm(a->form);
  if (const auto* a = std::get_if<RecordFormat>(&action)) return records_.AddFormat(a->format);
  if (std::holds_alternative<RecordRestore>(action)) return records_.AddRestored();
  if (const auto* a = std::get_if<StartRestore>(&action)) return restore_.Start(*a);
  if (std::holds_alternative<StopRestore>(action)) return Stopped(&restore_);
  if (const auto* a = std::get_if<StartArchiver>(&action)) return archiver_.Start(*a);
  if (std::holds_alternative<StopArchiver>(action)) return Stopped(&archiver_);
  if (const auto* a = std::get_if<StartBase>(&action)) return base_.Start(*a);
  if (std::holds_alternative<StopBase>(action)) return Stopped(&base_);
  if (const auto* a = std::get_if<DeleteShard>(&action)) return Delete(now, *a);
  if (const auto* a = std::get_if<controller::Adopt>(&action)) return Adopt(now, a->collection);
  return Status(Code::kUnimplemented, Reason::kNone,
                "action not supported on the local platform: " + Key(action));
}

Status LocalPlatform::Start(SteadyTime now, ProcessRecord record) {
  ETALON_RETURN_IF_ERROR(AssignAddress(&record));
  const std::string security_directory = SecurityDirectory(record);
  SpawnOptions spawn;
  ETALON_ASSIGN_OR_RETURN(spawn.command, Command(record));
  spawn.log_path = records_.LogPath(record.name);
  spawn.environment = {fmt::format("{}={}", kDeploymentVariable, deployment_name_),
                       fmt::format("{}={}", kSecurityVariable, security_directory)};
  spawn.die_with_parent = options_.stop_children_on_exit;
  // Known before it runs: a process that nobody knows of would be started a second time.
  record.process = {};
  record.ending = Ending::kNone;
  record.version = VersionOf(record.kind);
  ETALON_RETURN_IF_ERROR(records_.PutProcess(record));
  Life& life = lives_[record.name];
  life.started = now;
  life.kill_at = SteadyTime::max();
  life.corrupt_disk.reset();
  life.disk_foreign = false;
  life.secured = !security_directory.empty();
  ETALON_ASSIGN_OR_RETURN(record.process, Spawn(spawn));
  if (Status status = records_.PutProcess(record); !status.ok()) {
    // Nobody would know of it, and its disk would be locked by nobody known.
    SendSignal(record.process, SIGKILL);
    return status;
  }
  life.state = ProcessState::kUp;
  log_.Info(
      "process_started",
      {{"process", record.name}, {"pid", record.process.pid}, {"address", AddressOf(record)}});
  return OkStatus();
}

Result<std::vector<std::string>> LocalPlatform::Command(const ProcessRecord& record) const {
  std::vector<std::string> out;
  const auto add = [&](const std::string& flag, const std::string& value) {
    out.push_back(flag);
    out.push_back(value);
  };
  const std::string newest = records_.topologies().empty()
                                 ? std::string()
                                 : records_.TopologyPath(records_.topologies().rbegin()->first);
  if (record.kind == ProcessKind::kRouter) {
    out.push_back(options_.bin_dir + "/etalon-router");  // hears of its zone when it is observed
  } else {
    out.push_back(options_.bin_dir + "/etalon-storage");
    add("--shard-uid", ToHex(record.uid.value()));
    add("--data", records_.DiskPath(record.name));
    add("--store", options_.store);
  }
  add("--name", record.name);
  add("--collection", ToHex(records_.collection().value()));
  add("--listen", AddressOf(record));
  if (!newest.empty()) add("--topology", newest);
  return out;
}

std::string LocalPlatform::SecurityDirectory(const ProcessRecord& record) const {
  if (!security_.mounted()) return "";
  return records_.SecretsPath() + "/" +
         (record.kind == ProcessKind::kRouter
              ? RouterSecretName(security_.collection)
              : ShardSecretName(security_.collection, record.shard));
}

Status LocalPlatform::BeginEnding(SteadyTime now, const std::string& name, Ending ending) {
  const auto it = records_.processes().find(name);
  if (it == records_.processes().end()) {
    return ending == Ending::kRestart ? NotFound("there is no process " + name) : OkStatus();
  }
  ProcessRecord record = it->second;
  if (record.ending == ending) return OkStatus();
  record.ending = ending;
  ETALON_RETURN_IF_ERROR(records_.PutProcess(record));
  if (!IsAlive(record.process)) {
    if (record.process) NoteEnd(now, record);  // since the last look
    return FinishEnding(now, records_.processes().at(name));
  }
  SendSignal(record.process, SIGTERM);
  lives_[name].kill_at =
      now + (record.kind == ProcessKind::kRouter ? options_.router_grace : options_.storage_grace);
  return OkStatus();
}

Status LocalPlatform::Delete(SteadyTime now, const DeleteShard& action) {
  ETALON_RETURN_IF_ERROR(records_.AddDoomed(action.shard));
  return EndShard(now, action.shard, Ending::kDiscard);
}

Status LocalPlatform::EndShard(SteadyTime now, ShardUid shard, Ending ending) {
  const std::map<std::string, ProcessRecord> records = records_.processes();
  for (const auto& [name, record] : records) {
    if (record.kind == ProcessKind::kStorage && record.uid == shard) {
      ETALON_RETURN_IF_ERROR(BeginEnding(now, name, ending));
    }
  }
  return OkStatus();
}

Status LocalPlatform::Adopt(SteadyTime now, CollectionId collection) {
  if (!records_.topologies().empty()) {
    return FailedPrecondition(Reason::kNonEmpty, "cannot adopt: a collection already exists here");
  }
  ETALON_RETURN_IF_ERROR(records_.SetCollection(collection, /*adopted=*/true));
  // They run for another collection; with their disks they are started again for this one.
  const std::map<std::string, ProcessRecord> records = records_.processes();
  for (const auto& [name, record] : records)
    ETALON_RETURN_IF_ERROR(BeginEnding(now, name, Ending::kRemove));
  return OkStatus();
}

std::vector<Endpoint> LocalPlatform::Endpoints() const {
  std::vector<Endpoint> out;
  for (const auto& [name, record] : records_.processes()) {
    if (record.port == 0 || record.ending == Ending::kRemove || record.ending == Ending::kDiscard)
      continue;
    const auto zone = zones_.find(name);
    out.push_back({name, record.shard, AddressOf(record), zone == zones_.end() ? "" : zone->second,
                   record.process.pid});
  }
  return out;
}

void LocalPlatform::StopAll() {
  for (CtlRunner* runner : {&restore_, &archiver_, &base_}) runner->Stop();
  const auto any = [this] {
    bool alive = false;
    for (const auto& [name, record] : records_.processes()) {
      (void)Reap(record.process);
      alive = alive || IsAlive(record.process);
    }
    return alive;
  };
  for (const auto& [name, record] : records_.processes()) SendSignal(record.process, SIGTERM);
  constexpr Duration kPoll = std::chrono::milliseconds(20);
  for (Duration waited{}; waited < options_.stop_all_grace && any(); waited += kPoll) {
    const timespec pause{0, kPoll.count()};
    ::nanosleep(&pause, nullptr);
  }
  for (const auto& [name, record] : records_.processes()) SendSignal(record.process, SIGKILL);
}

}  // namespace etalon::controller
