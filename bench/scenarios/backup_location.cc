#include "bench/scenarios/backup_location.h"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "bench/peers/lines.h"
#include "operator/platform/local/files.h"
#include "operator/platform/local/ports.h"

namespace etalon::bench {

Status BackupLocation::ServeS3(int first_port) {
  constexpr char kWithKeys[] = R"sh(AWS_ACCESS_KEY_ID=$(<"$1/AWS_ACCESS_KEY_ID") \
      AWS_SECRET_ACCESS_KEY=$(<"$1/AWS_SECRET_ACCESS_KEY") exec "${@:2}")sh";
  const std::string server = ETALON_BENCH_S3_SERVER;
  ETALON_RETURN_IF_ERROR(processes_.Run("s3", {server, "--install"}, std::chrono::minutes(15)));
  const std::string keys = processes_.DirOf("s3");
  for (const char* name : {"/AWS_ACCESS_KEY_ID", "/AWS_SECRET_ACCESS_KEY"}) {
    ETALON_RETURN_IF_ERROR(controller::WritePrivateFile(keys + name, "benchmark"));
  }
  ETALON_ASSIGN_OR_RETURN(const int port,
                          controller::ChoosePort(static_cast<std::uint16_t>(first_port), {}));
  const std::string address = "127.0.0.1:" + std::to_string(port);
  ETALON_RETURN_IF_ERROR(processes_.Start("s3", {"/bin/bash", "-c", kWithKeys, "bash", keys, server,
                                                 address, processes_.DirOf("objects"), "backups"}));
  Lines probe([](std::string_view, PeerReply*) { return std::size_t{0}; });
  const Status listens = AwaitPeer("the S3 server listens", std::chrono::seconds(30),
                                   [&] { return probe.Connect(port).ok(); });
  if (!listens.ok()) return listens.Annotate(processes_.LastWords("s3"));
  arguments_ = {"s3://backups/bench", "--s3-endpoint", "http://" + address, "--s3-credentials",
                keys};
  return OkStatus();
}

}  // namespace etalon::bench
