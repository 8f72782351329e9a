// What the HTTP library leaves to OpenSSL: whom we trust, who we are, why a handshake failed.
#pragma once

#include <openssl/ssl.h>

#include <atomic>
#include <memory>
#include <mutex>
#include <string>

#include "common/status.h"
#include "kube/http/credentials.h"

namespace etalon::kube {

// The handshakes of one HTTP client, and the gate behind them: no byte of a request is written
// before its handshake is done. Any thread.
class Handshake {
 public:
  enum class Gate : unsigned char {
    kShut,    // no handshake is done yet
    kOpen,    // a request may have been written
    kBarred,  // and none ever will be
  };
  explicit Handshake(Gate gate) : gate_(gate) {}

  // A handshake is done. False if the request was given up before.
  bool Pass();
  // Gives the request up. True if it may have been written; otherwise it never will be.
  bool Bar();

  // Why TLS ended the last connection; empty if it did not.
  std::string problem() const;
  void set_problem(std::string problem);

 private:
  std::atomic<Gate> gate_;
  mutable std::mutex mutex_;
  std::string problem_;  // guarded by mutex_
};

// Makes `context` trust the CA of `credentials` and nobody else, for a server called `host`, show
// the client certificate, and tell `handshake`. Reads the files.
Status PrepareTls(SSL_CTX* context, const Credentials& credentials, const std::string& host,
                  std::shared_ptr<Handshake> handshake);

}  // namespace etalon::kube
