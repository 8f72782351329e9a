// The command lines of watch and changes. Only main.cc includes it, because CLI11 is slow to
// compile.
#pragma once

#include <absl/strings/numbers.h>

#include <CLI/CLI.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "ctl/backup/command_line.h"
#include "ctl/feed/commands.h"

namespace etalon::ctl {

inline void SetPart(const std::string& text, api::v1::WatchRequest* request) {
  const std::size_t slash = text.find('/');
  std::uint32_t part = 0;
  std::uint32_t parts = 0;
  if (slash == std::string::npos || !absl::SimpleAtoi(text.substr(0, slash), &part) ||
      !absl::SimpleAtoi(text.substr(slash + 1), &parts) || part >= parts) {
    throw CLI::ValidationError("must be I/N with I counted from 0, such as 0/8 to 7/8");
  }
  request->set_part(part);
  request->set_parts(parts);
}

inline void AddWatchOptions(CLI::App* sub, FeedOptions* options) {
  api::v1::WatchRequest* request = &options->request;
  // An unset variable in a script must neither widen the selection nor lose the position.
  const auto add = [sub](const char* name, const char* type, const char* about) {
    return sub->add_option(name)->description(about)->type_name(type)->check(NotEmpty());
  };
  add("--space", "SPACE", "Watch only this space; repeatable")
      ->take_all()
      ->each([request](const std::string& space) { request->add_spaces(space); });
  CLI::Option* key = add("--shard-key", "KEY", "Watch only this sharding key")
                         ->each([options](const std::string& text) { options->shard_key = text; });
  add("--part", "I/N", "Watch only one of N parts of the sharding keys, counted from 0")
      ->each([request](const std::string& text) { SetPart(text, request); })
      ->excludes(key);
  CLI::Option* file = add("--token-file", "FILE",
                          "Resume from this file and update it; if it is missing, start now")
                          ->each([options](const std::string& path) {
                            if (path == "-") throw CLI::ValidationError("must be a file");
                            options->token_file = path;
                          });
  add("--consumer", "NAME", "Report progress under this name in spec.changes.consumers")
      ->each([request](const std::string& name) { request->set_consumer(name); })
      ->needs(file)
      ->excludes(key);
  sub->add_flag("--token-only", options->token_only, "Create the token file and exit")->needs(file);
}

// Parsing one of the commands sets `command`.
inline void AddFeedCommands(CLI::App* app, FeedOptions* options,
                            std::function<Status(Target&, Format)>* command) {
  const auto add = [command](CLI::App* parent, const char* name, const char* about, auto run) {
    return parent->add_subcommand(name, about)->callback([command, run] { *command = run; });
  };
  AddWatchOptions(add(app, "watch", "Print changes as JSON Lines until interrupted",
                      [options](Target& t, Format) { return WatchChanges(t, *options); }),
                  options);
  CLI::App* group = app->add_subcommand("changes", "Inspect or reset the change feed");
  group->require_subcommand(1);
  add(group, "status", "Show each shard's journal and the lag of the consumers", ShowJournals);
  add(group, "reset", "Delete the journals, so that every reader must copy the records again",
      [options](Target& t, Format o) { return ResetJournals(t, o, options->confirmed); })
      ->add_flag("--yes", options->confirmed, "Accept that all tokens become invalid");
}

}  // namespace etalon::ctl
