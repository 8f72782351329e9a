// etalonctl: looks at a collection and changes it. Exit codes: see ctl/output.h and
// docs/reference/etalonctl.md.

#include <absl/strings/str_split.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <optional>
#include <vector>

#include "common/text/text_reader.h"
#include "common/text/utf8.h"
#include "ctl/backup/command_line.h"
#include "ctl/commands.h"
#include "ctl/export.h"
#include "ctl/export_command_line.h"
#include "ctl/feed/command_line.h"
#include "ctl/kubernetes/plugin.h"
#include "ctl/open_target.h"
#include "ctl/record_command_line.h"
#include "ctl/recovery/commands.h"
#include "proto/functions.h"
#include "proto/version.h"

namespace {

using namespace etalon;       // NOLINT: the program's own namespace
using namespace etalon::ctl;  // NOLINT

struct Flags {
  TargetOptions target;
  std::string output = "table";
  double timeout_seconds = 5, interval_seconds = 2;
  std::string shard, to, status, bucket, space, key, record, value, file, function, args, task,
      replica, release, mode = "rw";
  std::uint32_t limit = 100, top = 10, shard_num = 0;
  bool verify = false, watch = false, yes = false, dry_run = false;
  bool allow_behind = false, create_empty = false, undo = false;
  double wait_seconds = repair::kDefaultTimeout.count();
  bool purge = false;
  double purge_wait_seconds = 120;
  KubectlOptions kubernetes;
  GetOptions get;
  WriteOptions write;
  std::int64_t increment = 1;
  ScanOptions scan;
  DeleteRangeOptions delete_range;
  ImportOptions import;
  MapCallOptions map_call;
  BackupOptions backup;
  ExportOptions dump;
  FeedOptions feed;
  std::optional<std::string> check;
};

v1::Mode ModeOf(const std::string& name) {
  if (name == "ro") return v1::MODE_RO;
  if (name == "re") return v1::MODE_RE;
  if (name == "bro") return v1::MODE_BRO;
  if (name == "bre") return v1::MODE_BRE;
  return v1::MODE_RW;
}

void AddRecordArguments(CLI::App* sub, Flags* f) {
  sub->add_option("space", f->space, "Name of the space")->required();
  sub->add_option("shard-key", f->key, "Sharding key, or bucket:N")->required();
  sub->add_option("key", f->record, "Key of the record")->required();
}

void AddImportOptions(CLI::App* sub, Flags* f) {
  ReadOptions& read = f->import.read;
  sub->add_option("file", f->import.file, "File to read, optionally gzipped; - is standard input")
      ->required();
  auto* space = sub->add_option("--space", read.space, "Store plain documents in this space");
  auto* key = sub->add_option("--key-field", read.key_field,
                              "Field, dotted path or column that holds the record key")
                  ->check(NotEmpty())
                  ->needs(space);
  space->needs(key);
  sub->add_option("--shard-key-field", read.shard_key_field,
                  "Field or column that holds the sharding key (default: shardBy.field)")
      ->needs(key);
  sub->add_option_function<std::string>(
         "--format",
         [&read](const std::string& name) {
           read.format = name == "csv" ? FileFormat::kCsv : FileFormat::kJson;
         },
         "Format of the file (default: detected)")
      ->check(CLI::IsMember({"json", "csv"}));
  sub->add_option("--encoding", f->import.encoding,
                  "Encoding of a file that is not Unicode, such as windows-1252");
  sub->add_flag("--keep-spaces", read.keep_spaces, "Keep the spaces around unquoted CSV cells");
  AddCsvOptions(sub, &read.csv);
  AddTtlOption(sub, "TTL of the records whose expiry the file does not give, such as 7d",
               &f->import.ttl);
  auto* expiry = sub->add_option("--expiry-field", read.expiry_field,
                                 "Field or column that holds the time of expiry")
                     ->check(NotEmpty())
                     ->needs(key);
  sub->add_flag("--drop-expiry", read.drop_expiry, "Ignore the expiry times of an export")
      ->excludes(expiry);
  sub->add_flag("--skip-existing", f->import.skip_existing,
                "Leave records that exist unchanged, and count them");
  sub->add_flag("--dry-run", f->dry_run, "Check the file without writing");
  sub->footer(
      "Without --key-field, each JSON object is an envelope, as export writes it:\n"
      R"(  {"shardKey": "alice", "space": "orders", "key": "1", "value": {"amount": 10}})");
}

void AddMapCallOptions(CLI::App* sub, MapCallOptions* options) {
  sub->add_option("function", options->function, "Name of the function, such as bank.total")
      ->required();
  sub->add_option("args", options->args, "Its argument as JSON");
  sub->add_flag("--write", options->write, "Allow a read-write function");
  sub->add_option("--bucket", options->buckets,
                  "Run it on this bucket only, a number below bucketCount; repeatable")
      ->type_name("N")
      ->allow_extra_args(false);
}

// Otherwise `call alice bank.total` would report that there is no function alice.
void CheckCallOrder(const Flags& f) {
  if (FunctionNamed(f.function) == Function::kOther && FunctionNamed(f.key) == Function::kStored)
    throw CLI::ValidationError("the function comes first: call " + f.key + " " + f.function);
}

Duration FromSeconds(double seconds) {
  return std::chrono::duration_cast<Duration>(std::chrono::duration<double>(seconds));
}

// Returns the option --collection.
CLI::Option* AddKubernetesOptions(CLI::App* app, KubectlOptions* options) {
  auto* collection = app->add_option("--collection", options->collection,
                                     "Connect to this ShardedCollection through kubectl")
                         ->excludes("--data", "--router");
  app->add_option("-n,--namespace", options->ns, "Its namespace (default: that of the context)")
      ->needs(collection);
  app->add_option("--context", options->context, "The kubeconfig context to use")
      ->needs(collection);
  app->add_option("--kubeconfig", options->kubeconfig, "The kubeconfig file to use")
      ->needs(collection);
  return collection;
}

void AddLoginOptions(CLI::App* app, TargetOptions* options) {
  const char* secret = std::getenv("ETALON_SECRET_DIR");
  if (secret != nullptr && *secret != '\0') options->secret_dir = secret;
  // An unset variable in a script must not select the user admin.
  app->add_option_function<std::string>(
         "--secret", [options](const std::string& directory) { options->secret_dir = directory; },
         "Connect with the user's Secret in this directory (default: $ETALON_SECRET_DIR)")
      ->type_name("DIR")
      ->check(NotEmpty());
  app->add_option_function<std::string>(
         "--user", [options](const std::string& name) { options->user = name; },
         "Connect as this user of the collection (default: admin, if it has security)")
      ->type_name("NAME")
      ->check(NotEmpty())
      ->excludes("--secret", "--router");
}

void AddStatusOptions(CLI::App* sub, Flags* f) {
  auto* verify =
      sub->add_flag("--verify", f->verify, "Check each replica's files, and compare the replicas");
  auto* watch = sub->add_flag("-w,--watch", f->watch,
                              "Show buckets, moves, bytes left and time left until interrupted")
                    ->excludes(verify);
  sub->add_option("--interval", f->interval_seconds, "Seconds between updates (default: 2)")
      ->check(CLI::Range(0.1, 3600.0))
      ->needs(watch);
}

// `add` defines a command from its name, its description and its function.
void AddRecoveryCommands(const auto& add, Flags& f) {
  CLI::App* recover = add(
      "recover", "Force quorum recovery from one replica after losing most volumes",
      [&f](Target& t, Format o) { return RecoverReplica(t, o, f.replica, f.yes, f.allow_behind); });
  recover->add_option("replica", f.replica, "Surviving replica")->required();
  recover->add_flag("--yes-lose-data", f.yes,
                    "Accept the loss of writes that this replica does not have");
  recover->add_flag("--allow-behind", f.allow_behind, "Proceed although another replica is ahead");

  CLI::App* isolate =
      add("isolate", "Take a damaged shard out of service before its salvage",
          [&f](Target& t, Format o) { return IsolateShard(t, o, f.shard, f.undo); });
  isolate->add_option("shard", f.shard, "Name of the shard")->required();
  isolate->add_flag("--undo", f.undo, "Return the shard to service");

  CLI::App* abandon = add("abandon", "Remove a shard that has lost all its volumes, and fence it",
                          [&f](Target& t, Format o) {
                            return AbandonShard(t, o, f.shard, f.yes, FromSeconds(f.wait_seconds));
                          });
  abandon->add_option("shard", f.shard, "Name of the shard")->required();
  abandon->add_flag("--yes-lose-data", f.yes, "Accept the loss of the shard's records");

  CLI::App* bulk =
      add("repair", "Delete stale copies of buckets, and list those that need a decision",
          [&f](Target& t, Format o) {
            return RepairBuckets(t, o, {f.yes, f.create_empty, FromSeconds(f.wait_seconds)});
          });
  bulk->add_flag("--yes-lose-data", f.yes,
                 "Also serve the newest surviving copy of each bucket that no shard serves");
  bulk->add_flag("--create-empty", f.create_empty,
                 "Also create the buckets that no shard has; needs --yes-lose-data");
  for (CLI::App* sub : {abandon, bulk}) {
    sub->add_option("--wait", f.wait_seconds, "Seconds to wait for the collection (default: 60)")
        ->check(CLI::Range(0.0, 86400.0));
  }

  add("set-time-back", "Set the collection time back after the clocks were ahead",
      [&f](Target& t, Format o) { return SetTimeBack(t, o, f.yes); })
      ->add_flag("--yes", f.yes, "Accept the effects on existing expiries");

  CLI::App* release =
      add("release", "Manually resolve a quarantined, lost or in-doubt bucket",
          [&f](Target& t, Format o) {
            return ReleaseBucket(t, o, f.bucket, f.shard, f.release == "active", f.yes);
          });
  release
      ->add_option("bucket", f.bucket,
                   "Bucket, as NUMBER or NUMBER/LEVEL, or all unresolved ones as 'all'")
      ->required();
  release->add_option("shard", f.shard, "Shard on which to resolve it")->required();
  release
      ->add_option("--to", f.release,
                   "active: serve it from this shard; garbage: delete it from this shard")
      ->required()
      ->check(CLI::IsMember({"active", "garbage"}));
  release->add_flag(
      "--yes-lose-data", f.yes,
      "Delete or displace what may be the newest copy, or create a lost bucket empty");
}

CLI::Option* AddPurgeWaitOption(CLI::App* sub, Flags* f) {
  return sub
      ->add_option("--wait", f->purge_wait_seconds,
                   "Seconds to wait for a purge that makes no progress (default: 120)")
      ->check(CLI::Range(1.0, 86400.0));
}

// `with_key` passes the parsed sharding key to a command's function.
void AddUpdateCommands(const auto& add, const auto& with_key, Flags& f) {
  CLI::App* increment =
      add("increment", "Add to a decimal counter and print it; only a new counter gets the expiry",
          with_key([&f](Target& t, Format o, const v1::Target& k) {
            return Increment(t, o, k, f.space, f.record, f.increment, f.write);
          }));
  CLI::App* touch = add("touch", "Set a record's expiry; fail if it does not exist",
                        with_key([&f](Target& t, Format o, const v1::Target& k) {
                          return Touch(t, o, k, f.space, f.record, f.write);
                        }));
  AddIncrementOption(increment, &f.increment);
  for (CLI::App* sub : {increment, touch}) {
    AddRecordArguments(sub, &f);
    sub->get_option("shard-key")->description("Sharding key");
    AddExpiryOptions(sub, &f.write);
  }
}

void AddDeleteCommands(const auto& add, const auto& with_key, Flags& f) {
  CLI::App* one =
      add("delete", "Delete a record", with_key([&f](Target& t, Format o, const v1::Target& k) {
            return Delete(t, o, k, f.space, f.record, f.write);
          }));
  AddRecordArguments(one, &f);
  one->add_flag("--previous", f.write.previous, "Print the deleted value");
  one->add_flag("--must-exist", f.write.must_exist, "Exit with 3 if there is no such record");

  CLI::App* range = add("delete-range", "Atomically delete a range of a sharding key's records",
                        with_key([&f](Target& t, Format o, const v1::Target& k) {
                          return DeleteRange(t, o, k, f.space, f.delete_range);
                        }));
  range->add_option("space", f.space, "Name of the space")->required();
  range->add_option("shard-key", f.key, "Sharding key")->required();
  AddDeleteRangeOptions(range, &f.delete_range);

  CLI::App* all =
      add("erase", "Atomically delete a sharding key's records in all spaces",
          with_key([&f](Target& t, Format o, const v1::Target& k) {
            return Erase(t, o, k, f.delete_range.keyless,
                         f.purge ? std::optional(FromSeconds(f.purge_wait_seconds)) : std::nullopt);
          }));
  all->add_option("shard-key", f.key, "Sharding key")->required();
  AddKeylessOption(all, &f.delete_range.keyless);
  CLI::Option* then_purge =
      all->add_flag("--purge", f.purge, "Also remove them from the files of all replicas");
  AddPurgeWaitOption(all, &f)->needs(then_purge);

  CLI::App* purge =
      add("purge", "Remove deleted and overwritten records from the files of all replicas",
          [&f](Target& t, Format o) -> Status {
            std::optional<v1::Target> key;
            if (!f.key.empty()) {
              ETALON_ASSIGN_OR_RETURN(key, ParseKey(t, f.key));
            }
            return Purge(t, o, key, FromSeconds(f.purge_wait_seconds));
          });
  purge->add_option("shard-key", f.key, "Sharding key (default: all, which rewrites every table)")
      ->check(NotEmpty());
  AddPurgeWaitOption(purge, &f);

  CLI::App* space = add("truncate", "Delete all records of a space, bucket by bucket",
                        [&f](Target& t, Format o) { return Truncate(t, o, f.space, f.yes); });
  space->add_option("space", f.space, "Name of the space")->required();
  space->add_flag("--yes-lose-data", f.yes, "Accept the loss of the space's records");
}

// A function can influence its traceback, which may therefore hold control characters.
void PrintTraceback(const std::string& traceback) {
  for (const auto line : absl::StrSplit(traceback, '\n', absl::SkipWhitespace())) {
    const std::string frame(line);
    std::fprintf(stderr, "  at %s\n", text::Printable(frame, frame.size()).c_str());
  }
}

int Finish(Status status) {
  const bool written = std::fflush(stdout) == 0 && std::ferror(stdout) == 0;
  if (status.ok() && !written) status = Internal("standard output cannot be written");
  if (text::IsFileError(status)) {
    std::fprintf(stderr, "%s\n", status.message().c_str());
  } else if (!status.ok()) {
    std::fprintf(stderr, "etalonctl: %s\n", status.ToString().c_str());
    PrintTraceback(status.hint().traceback);
  }
  return ExitCode(status);
}

}  // namespace

int main(int argc, char** argv) {
  auto arguments = TranslateCommandLine(std::vector<std::string>(argv, argv + argc));
  if (!arguments) {
    std::fputs(kPluginUsage, stderr);
    return 2;
  }
  Flags f;
  std::function<Status(Target&, Format)> command;
  CLI::App app("Inspect and manage an Etalon collection, and read and write its records.",
               "etalonctl");
  app.set_version_flag("--version", VersionLine("etalonctl"));
  app.footer(
      "Exit codes: 0 success, 1 failure, 2 invalid arguments or input, 3 not found,\n"
      "4 unavailable (retry), 5 rejected in the current state, 6 incomplete salvage,\n"
      "7 gap in the change feed.");
  app.require_subcommand(1);
  const char* data = std::getenv("ETALON_DATA");
  if (data != nullptr) f.target.data_dir = data;
  app.add_option_function<std::string>(
      "--data", [&f](const std::string& directory) { f.target.data_dir = directory; },
      "The operator's data directory (default: $ETALON_DATA, or .)");
  app.add_option("--router", f.target.routers,
                 "Connect to this router instead of using --data; repeatable")
      ->type_name("HOST:PORT")
      ->allow_extra_args(false);
  const auto* collection = AddKubernetesOptions(&app, &f.kubernetes);
  AddLoginOptions(&app, &f.target);
  app.add_option("-o,--output", f.output, "Output format")->check(CLI::IsMember({"table", "json"}));
  app.add_option("--timeout", f.timeout_seconds, "Timeout of each request, in seconds (default: 5)")
      ->check(CLI::PositiveNumber);
  app.fallthrough();
  const auto add = [&](const char* name, const char* about,
                       std::function<Status(Target&, Format)> run) {
    CLI::App* sub = app.add_subcommand(name, about);
    sub->callback([&command, run = std::move(run)] { command = run; });
    return sub;
  };
  const auto with_key = [&](auto&& run) {
    return [&f, run](Target& t, Format format) -> Status {
      ETALON_ASSIGN_OR_RETURN(const v1::Target key, ParseKey(t, f.key));
      return run(t, format, key);
    };
  };
  const auto with_bucket = [&f](CLI::App* sub) {
    sub->add_option("bucket", f.bucket, "Bucket, as NUMBER or NUMBER/LEVEL")->required();
    return sub;
  };
  const auto modes = CLI::IsMember({"rw", "ro", "re", "bro", "bre"});

  AddStatusOptions(
      add("status", "Show shards, replicas, routers, conditions and pending operations",
          [&](Target& t, Format o) {
            return f.watch ? WatchStatus(t, o, FromSeconds(f.interval_seconds))
                           : ShowStatus(t, o, f.verify);
          }),
      &f);
  add("shards", "Show each shard's bucket count, target count (etalon) and disbalance",
      [](Target& t, Format o) { return ShowShards(t, o); });
  add("spaces", "List the spaces with their TTLs and states",
      [](Target& t, Format o) { return ShowSpaces(t, o); });
  auto* buckets = add("buckets", "List buckets and their states", [&](Target& t, Format o) {
    return ShowBuckets(t, o, f.shard, f.status, f.limit);
  });
  buckets->add_option("--shard", f.shard, "List only the buckets of this shard");
  buckets->add_option("--status", f.status, "List only buckets in this state, such as SENDING");
  buckets->add_option("--limit", f.limit, "Maximum number of buckets per shard (default: 100)");
  with_bucket(add("bucket", "Show one bucket's state on every shard",
                  [&](Target& t, Format o) { return ShowBucket(t, o, f.bucket); }));
  add("rebalancer", "Show the state and progress of the rebalancer",
      [](Target& t, Format o) { return ShowRebalancer(t, o); });
  add("top", "Show the largest and the busiest buckets",
      [&](Target& t, Format o) { return ShowTop(t, o, f.top); })
      ->add_option("--limit", f.top, "Maximum number of buckets in each list (default: 10)")
      ->check(CLI::Range(1, 10));
  add("report", "Print a diagnostic report as JSON; it contains no records",
      [](Target& t, Format) { return MakeReport(t); });
  add("route", "Show the bucket and shard of a sharding key",
      with_key([](Target& t, Format o, const v1::Target& k) { return ShowRoute(t, o, k); }))
      ->add_option("key", f.key, "Sharding key, or bucket:N")
      ->required();
  add("plan", "Estimate what scaling would move, without changing anything",
      [&](Target& t, Format o) { return ShowPlan(t, o, f.shard_num); })
      ->add_option("--shard-num", f.shard_num, "Number of shards")
      ->required();
  add("scale", "Set the number of shards, without waiting for the buckets to move",
      [&](Target& t, Format o) { return Scale(t, o, f.shard_num); })
      ->add_option("shards", f.shard_num, "Number of shards")
      ->required();
  for (const bool unpin : {false, true}) {
    with_bucket(
        add(unpin ? "unpin" : "pin",
            unpin ? "Allow a pinned bucket to move again" : "Keep a bucket on its current shard",
            [&f, unpin](Target& t, Format o) { return PinBucket(t, o, f.bucket, unpin); }));
  }
  with_bucket(add("move", "Move one bucket to another shard",
                  [&](Target& t, Format o) { return MoveBucket(t, o, f.bucket, f.to); }))
      ->add_option("shard", f.to, "Destination shard")
      ->required();
  auto* split = add("split", "Move half of a shard's buckets to another shard atomically",
                    [&](Target& t, Format o) { return SplitShard(t, o, f.shard, f.to, f.task); });
  split->add_option("source", f.shard, "Shard to split")->required();
  split->add_option("target", f.to, "Destination shard")->required();
  split
      ->add_option("--task", f.task,
                   "Task ID; repeat the command with the same ID to see its state")
      ->required();
  auto* switchover = add("switchover", "Transfer a shard's leadership to another replica",
                         [&](Target& t, Format o) { return Switchover(t, o, f.shard, f.to); });
  switchover->add_option("shard", f.shard, "Name of the shard")->required();
  switchover->add_option("replica", f.to, "New leader (default: chosen by the current leader)");
  AddRecoveryCommands(add, f);

  auto* get = add("get", "Read a record", with_key([&](Target& t, Format o, const v1::Target& k) {
                    return Get(t, o, k, f.space, f.record, ModeOf(f.mode), f.get);
                  }));
  AddRecordArguments(get, &f);
  get->add_option("--mode", f.mode, "Read mode (default: rw, the leader)")->check(modes);
  get->add_flag("--raw", f.get.raw, "Print exactly the value's bytes, without a final newline");
  get->add_flag("--expiry", f.get.expiry, "Print when the record expires, instead of its value")
      ->excludes("--raw");
  for (const char* function : {"put", "insert", "update"}) {
    const char* about = function[0] == 'p'   ? "Write a record"
                        : function[0] == 'i' ? "Write a record; fail if it exists"
                                             : "Write a record; fail if it does not exist";
    auto* put = add(function, about,
                    with_key([&f, function](Target& t, Format o, const v1::Target& k) -> Status {
                      if (!f.file.empty()) {
                        ETALON_ASSIGN_OR_RETURN(f.value, ReadValue(f.file));
                      }
                      return Put(t, o, k, function, f.space, f.record, f.value, f.write);
                    }));
    AddRecordArguments(put, &f);
    auto* value = put->add_option("value", f.value, "Value; required unless --file is given");
    put->add_option("-f,--file", f.file, "Read the value from this file; - is standard input")
        ->excludes(value);
    AddWriteOptions(put, &f.write);
    put->parse_complete_callback([&f, value] {
      if (value->empty() && f.file.empty()) throw CLI::RequiredError("value or --file");
    });
  }
  AddUpdateCommands(add, with_key, f);
  AddDeleteCommands(add, with_key, f);
  auto* scan = add("scan", "List the records of a sharding key or of a bucket",
                   with_key([&](Target& t, Format o, const v1::Target& k) {
                     return Scan(t, o, k, f.space, f.scan);
                   }));
  scan->add_option("space", f.space, "Name of the space")->required();
  scan->add_option("shard-key", f.key, "Sharding key, or bucket:N")->required();
  AddScanOptions(scan, &f.scan);
  AddImportOptions(add("import", "Write the records of a JSON Lines, JSON array or CSV file",
                       [&](Target& t, Format o) {
                         return f.dry_run ? CheckImport(&t, o, f.import) : Import(t, o, f.import);
                       }),
                   &f);
  AddExportOptions(add("export", "Write records of the collection or of a backup as JSON Lines",
                       [&](Target& t, Format o) { return Export(t, o, f.dump); }),
                   &f.dump);
  auto* call = add("call", "Call a stored or built-in function with JSON arguments",
                   with_key([&](Target& t, Format, const v1::Target& k) {
                     return Call(t, k, f.function, f.args, ModeOf(f.mode));
                   }));
  call->add_option("function", f.function, "Name of the function, such as bank.transfer or txn")
      ->required();
  call->add_option("shard-key", f.key, "Sharding key, or bucket:N")->required();
  call->add_option(
      "args", f.args,
      "Arguments, such as '{\"space\": \"orders\", \"key\": \"MQ==\"}' (bytes are base64)");
  call->add_option("--mode", f.mode, "Call mode (default: rw, the leader)")->check(modes);
  call->parse_complete_callback([&f] { CheckCallOrder(f); });
  AddMapCallOptions(add("map-call", "Run a stored function on every bucket",
                        [&](Target& t, Format o) { return MapCall(t, o, f.map_call); }),
                    &f.map_call);
  add("functions", "List the stored functions and their version on each shard",
      [&](Target& t, Format o) {
        return f.check ? CheckFunctions(t, o, *f.check) : ShowFunctions(t, o);
      })
      ->add_option("--check", f.check, "Check the *.lua files of a directory, and change nothing")
      ->type_name("DIR");
  AddFeedCommands(&app, &f.feed, &command);
  AddBackupCommands(&app, &f.backup);

  try {
    std::reverse(arguments->begin(), arguments->end());  // CLI11 takes them from the back
    app.parse(*arguments);
  } catch (const CLI::ParseError& e) {
    return app.exit(e) == 0 ? 0 : 2;
  }
  const Duration timeout = FromSeconds(f.timeout_seconds);
  const Format format = f.output == "json" ? Format::kJson : Format::kTable;
  if (!collection->empty()) f.target.kubernetes = f.kubernetes;
  if (!f.dump.salvage.empty()) {
    bool complete = false;
    f.dump.storages = f.backup.storages;
    const int code = Finish(ExportSalvage(f.target, timeout, format, f.dump, &complete));
    return code != 0 || complete ? code : kExitIncompleteSalvage;
  }
  if (f.backup.verb || !f.backup.storages.empty())
    return RunBackupCommand(f.backup, f.target, timeout, format);
  if (!f.dump.location.empty()) return Finish(ExportFromBackup(format, f.dump));
  Result<Target> target = OpenTarget(f.target, timeout);
  if (target.ok()) return Finish(target->login().Explain(command(*target, format)));
  const bool offline = f.dry_run && !f.target.NamesCollection();
  return Finish(offline ? CheckImport(nullptr, format, f.import) : target.status());
}
