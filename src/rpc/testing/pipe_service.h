#pragma once

#include <memory>
#include <string>
#include <utility>

#include "rpc/methods.h"
#include "rpc/server_stream.h"
#include "rpc/transport.h"

namespace etalon::rpc::testing {

// Storage.Pipe as it is, for tests of streams below the real services.
class PipeService final : public Service {
 public:
  explicit PipeService(std::shared_ptr<Endpoint> endpoint, Duration patience = Duration::zero())
      : endpoint_(std::move(endpoint)), patience_(patience) {}

  void AddTo(Methods* methods) override {
    methods->Add(GrpcTransport::kStoragePipe, [this](std::unique_ptr<ServerCall::Incoming> call) {
      std::make_shared<ServerStream>(endpoint_, std::move(call), NodeName(), Lane::kControl,
                                     patience_)
          ->Begin();
    });
  }

 private:
  const std::shared_ptr<Endpoint> endpoint_;
  const Duration patience_;
};

}  // namespace etalon::rpc::testing
