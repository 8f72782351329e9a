// The command line of etalonctl export. Only main.cc includes it, because CLI11 is slow to compile.
#pragma once

#include <absl/strings/escaping.h>

#include <CLI/CLI.hpp>
#include <cstddef>
#include <string>
#include <vector>

#include "ctl/backup/command_line.h"
#include "ctl/export.h"

namespace etalon::ctl {

inline void AddSelectionOptions(CLI::App* sub, backup::SelectionOptions* selection) {
  // An option that is bound to a vector would interpret values such as "" and "{}".
  const auto repeatable = [sub](const char* name, const char* type, const char* about) {
    return sub->add_option(name)->description(about)->type_name(type)->take_all();
  };
  sub->add_option("--space", selection->space, "Export only this space");
  repeatable("--shard-key", "KEY", "Export only this sharding key; repeatable")
      ->each([selection](const std::string& key) { selection->sharding_keys.push_back(key); });
  repeatable("--shard-key-base64", "KEY", "The same for a binary key")
      ->each([selection](const std::string& key) {
        if (!absl::Base64Unescape(key, &selection->sharding_keys.emplace_back())) {
          throw CLI::ValidationError("must be in base64");
        }
      });
  repeatable("--bucket", "LIST",
             "Export only these buckets: 0-3,7 at level 0, or 0-3,7/LEVEL; repeatable")
      ->each([selection](const std::string& list) { selection->buckets.push_back(list); });
}

inline void AddExportOptions(CLI::App* sub, ExportOptions* options) {
  sub->add_option("file", options->file,
                  "File to write, gzipped if it ends in .gz (default: standard output)");
  AddSelectionOptions(sub, &options->selection);
  AddPartialOptions(sub, &options->read.allow_partial, &options->read.patience);
  CLI::Option* from =
      sub->add_option("--from-backup", options->location,
                      "Read a backup in this directory or s3://BUCKET/PREFIX, not a collection")
          ->type_name("LOCATION")
          ->check(NotEmpty());
  AddSalvageOption(sub, &options->salvage)->excludes(from);
  const std::size_t first_dependent = sub->get_options().size();
  sub->add_option("--backup", options->selector.backup,
                  "The backup (default: the newest complete one)")
      ->type_name("ID")
      ->check(NotEmpty());
  sub->add_option("--source", options->selector.source,
                  "Consider only backups of the collection with this name or ID")
      ->check(NotEmpty());
  sub->add_flag("--skip-damaged", options->skip_damaged,
                "Leave out damaged files and name their buckets, instead of stopping");
  AddStateOptions(sub, &options->state);
  AddStoreOptions(sub, &options->s3);
  const std::vector<CLI::Option*> all = sub->get_options();
  for (std::size_t i = first_dependent; i < all.size(); ++i) all[i]->needs(from);
}

}  // namespace etalon::ctl
