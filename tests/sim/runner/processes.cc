#include "sim/runner/processes.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <nlohmann/json.hpp>

#include "common/check.h"

namespace etalon::sim {

namespace {

using Json = nlohmann::json;

// Far more than any run takes: whoever needs it does not end.
constexpr rlim_t kProcessorSeconds = 1200;

// What a process leaves behind.
struct Area {
  std::uint64_t acts;  // if it ends badly
  char report[1 << 20];
};

Area* the_area = nullptr;
const SimWorld* the_world = nullptr;

extern "C" void OnBadEnd(int number) {
  the_area->acts = the_world == nullptr ? 0 : the_world->acts();
  std::signal(number, SIG_DFL);
  std::raise(number);
}

void PlayOnce(const RunSpec& spec, RunReport* report) {
  SimWorld world(spec.seed);
  the_world = &world;
  world.SetEcho(spec.verbose);
  world.SetWithout(spec.without);
  report->outcome = spec.scenario->run(world);
  report->acts = world.acts();
  report->acts_by_kind = world.acts_by_kind();
  report->trace = world.trace();
  report->simulated_seconds +=
      std::chrono::duration<double>(world.now().time_since_epoch()).count();
  the_world = nullptr;
}

double ProcessorSeconds() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  const auto seconds = [](const timeval& t) {
    return static_cast<double>(t.tv_sec) + static_cast<double>(t.tv_usec) / 1e6;
  };
  return seconds(usage.ru_utime) + seconds(usage.ru_stime);
}

RunReport Play(const RunSpec& spec) {
  RunReport report;
  PlayOnce(spec, &report);
  if (spec.twice && report.outcome.failure.empty()) {
    const std::uint64_t trace = report.trace;
    if (spec.verbose) std::fprintf(stderr, "---- the same seed again ----\n");
    PlayOnce(spec, &report);
    if (report.trace != trace) report.outcome.failure = "two runs of one seed differ";
  }
  report.processor_seconds = ProcessorSeconds();
  return report;
}

std::string Encode(const RunReport& report) {
  const Outcome& outcome = report.outcome;
  const Json json = {{"failure", outcome.failure},
                     {"acknowledged", outcome.acknowledged},
                     {"torn", outcome.torn},
                     {"reached", outcome.reached},
                     {"summary", outcome.summary},
                     {"acts", report.acts},
                     {"acts_by_kind", report.acts_by_kind},
                     {"trace", report.trace},
                     {"simulated_seconds", report.simulated_seconds},
                     {"processor_seconds", report.processor_seconds}};
  return json.dump(-1, ' ', true, Json::error_handler_t::replace);
}

RunReport Decode(const char* text) {
  const Json json = Json::parse(text);
  RunReport report;
  json.at("failure").get_to(report.outcome.failure);
  json.at("acknowledged").get_to(report.outcome.acknowledged);
  json.at("torn").get_to(report.outcome.torn);
  json.at("reached").get_to(report.outcome.reached);
  json.at("summary").get_to(report.outcome.summary);
  json.at("acts").get_to(report.acts);
  for (const auto& [kind, count] : json.at("acts_by_kind").items())
    report.acts_by_kind[kind] = count.get<std::uint64_t>();
  json.at("trace").get_to(report.trace);
  json.at("simulated_seconds").get_to(report.simulated_seconds);
  json.at("processor_seconds").get_to(report.processor_seconds);
  return report;
}

[[noreturn]] void PlayAndEnd(const RunSpec& spec, Area* area) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);  // nobody would take the report
  the_area = area;
  std::signal(SIGABRT, OnBadEnd);
  std::signal(SIGXCPU, OnBadEnd);
  const rlimit limit{kProcessorSeconds, kProcessorSeconds + 10};
  setrlimit(RLIMIT_CPU, &limit);
  if (spec.silent) dup2(open("/dev/null", O_WRONLY), STDERR_FILENO);
  const std::string report = Encode(Play(spec));
  ETALON_CHECK(report.size() < sizeof area->report, "a report that is too long");
  std::memcpy(area->report, report.c_str(), report.size() + 1);
  _exit(0);
}

}  // namespace

void Processes::Start(RunSpec spec) {
  void* area =
      mmap(nullptr, sizeof(Area), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  ETALON_CHECK(area != MAP_FAILED, "no memory for a run");
  std::fflush(stdout);  // or the process would print it again
  const pid_t pid = fork();
  ETALON_CHECK(pid >= 0, "no process for a run");
  if (pid == 0) PlayAndEnd(spec, static_cast<Area*>(area));
  runs_.emplace(pid, Run{std::move(spec), area});
}

Processes::Ended Processes::Wait() {
  int status = 0;
  const pid_t pid = wait(&status);
  ETALON_CHECK(runs_.contains(pid), "nothing to wait for");
  const Run run = runs_.extract(pid).mapped();
  const Area& area = *static_cast<const Area*>(run.area);
  RunReport report;
  if (WIFEXITED(status) && WEXITSTATUS(status) == 0) {
    report = Decode(area.report);
  } else {
    report.acts = area.acts;
    report.outcome.failure = WIFSIGNALED(status)
                                 ? "ended by signal " + std::to_string(WTERMSIG(status))
                                 : "ended with status " + std::to_string(WEXITSTATUS(status));
  }
  munmap(run.area, sizeof(Area));
  return {run.spec, std::move(report)};
}

}  // namespace etalon::sim
