// What is done here in an unexpected way has its reason in the library (2.10.18, the last one):
// * When a server closes a connection that was used before, the request is sent again, whatever its
//   method. So only GETs use connections twice.
// * Its time-outs are for silence, not for the whole; a deadline is kept by cancelling.
// * A failed task that nobody looks at ends the process. So each chain ends by catching everything.
// * It follows redirects with our token, and trusts the system's CAs besides ours.
// * It takes the brackets of an IPv6 address for a part of the host's name. So it gets the address
//   without them, in the URL and in the Host header, against which it checks the certificate.
// It reads no proxy variables, so the API server is always reached directly.
#include "kube/http/rest_transport.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <netinet/tcp.h>
#include <stdlib.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <boost/asio/ssl.hpp>
#include <charconv>
#include <condition_variable>
#include <cstdint>
#include <limits>
#include <map>
#include <mutex>
#include <stdexcept>
#include <utility>

#define _TURN_OFF_PLATFORM_STRING  // NOLINT: the library's name for "no macro U"
#include <cpprest/http_client.h>
#include <pplx/threadpool.h>

#include "common/address.h"
#include "common/check.h"
#include "kube/http/inbox.h"
#include "kube/http/tls.h"

namespace etalon::kube {
namespace {

using boost::asio::ip::tcp;
using web::http::http_exception;
using web::http::http_request;
using web::http::http_response;
using web::http::client::http_client;
using web::http::client::http_client_config;

constexpr std::size_t kThreads = 4;
constexpr std::size_t kSlice = std::size_t{64} << 10;  // bytes of lines that one task delivers

// Requests that the library's threads know of. Never destroyed: they may outlive main.
struct Requests {
  std::mutex mutex;
  std::condition_variable none;
  int open = 0;  // guarded by mutex
};

Requests& AllRequests() {
  static auto* requests = new Requests;
  return *requests;
}

class Ticket {
 public:
  Ticket() {
    const std::lock_guard lock(AllRequests().mutex);
    ++AllRequests().open;
  }
  ~Ticket() {
    const std::lock_guard lock(AllRequests().mutex);
    if (--AllRequests().open == 0) AllRequests().none.notify_all();
  }
  Ticket(const Ticket&) = delete;
  Ticket& operator=(const Ticket&) = delete;
};

// Where the library's threads leave tasks for the executor, as long as there is one.
class Outlet {
 public:
  explicit Outlet(Executor& executor) : executor_(&executor) {}
  void Post(Task task) {
    const std::lock_guard lock(mutex_);
    if (executor_ != nullptr) executor_->Post(std::move(task));
  }
  void Close() {
    const std::lock_guard lock(mutex_);
    executor_ = nullptr;
  }

 private:
  std::mutex mutex_;
  Executor* executor_;  // guarded by mutex_
};

// A body goes from the library's hands into the inbox. Only what is needed for writing does
// anything.
class InboxStream final : public Concurrency::streams::details::streambuf_state_manager<uint8_t> {
 public:
  explicit InboxStream(std::shared_ptr<Inbox> inbox)
      : streambuf_state_manager(std::ios_base::out), inbox_(std::move(inbox)) {}

  bool can_seek() const override { return false; }
  bool has_size() const override { return false; }
  std::size_t in_avail() const override { return 0; }
  std::size_t buffer_size(std::ios_base::openmode) const override { return 0; }
  void set_buffer_size(std::size_t, std::ios_base::openmode) override {}
  pos_type getpos(std::ios_base::openmode) const override { return traits::eof(); }
  pos_type seekpos(pos_type, std::ios_base::openmode) override { return traits::eof(); }
  pos_type seekoff(off_type, std::ios_base::seekdir, std::ios_base::openmode) override {
    return traits::eof();
  }
  bool acquire(uint8_t*&, std::size_t&) override { return false; }
  void release(uint8_t*, std::size_t) override {}

 protected:
  pplx::task<std::size_t> _putn(const uint8_t* bytes, std::size_t size) override {
    // A chunk whose size is negative comes as one of nearly 2^64 bytes.
    const bool real = size <= std::size_t{std::numeric_limits<int>::max()};
    if (real && inbox_->OnBytes({reinterpret_cast<const char*>(bytes), size})) {
      return pplx::task_from_result(size);
    }
    return pplx::task_from_exception<std::size_t>(http_exception("Invalid body"));
  }
  pplx::task<int_type> _putc(uint8_t byte) override {
    return _putn(&byte, 1).then([byte](std::size_t) { return int_type{byte}; });
  }
  pplx::task<bool> _sync() override { return pplx::task_from_result(true); }

  pplx::task<int_type> _bumpc() override { return Nothing(); }
  pplx::task<int_type> _getc() override { return Nothing(); }
  pplx::task<int_type> _nextc() override { return Nothing(); }
  pplx::task<int_type> _ungetc() override { return Nothing(); }
  int_type _sbumpc() override { return traits::eof(); }
  int_type _sgetc() override { return traits::eof(); }
  pplx::task<std::size_t> _getn(uint8_t*, std::size_t) override {
    return pplx::task_from_result<std::size_t>(0);
  }
  std::size_t _scopy(uint8_t*, std::size_t) override { return 0; }
  uint8_t* _alloc(std::size_t) override { return nullptr; }
  void _commit(std::size_t) override {}

 private:
  static pplx::task<int_type> Nothing() { return pplx::task_from_result<int_type>(traits::eof()); }

  const std::shared_ptr<Inbox> inbox_;
};

// Credentials that cannot be read, a path that is none: thrown and caught in this file.
struct LocalFailure : std::runtime_error {
  using std::runtime_error::runtime_error;
};

template <class T>
T OrThrow(Result<T> result) {
  if (!result.ok()) throw LocalFailure(result.status().message());
  return std::move(result).value();
}

struct Server {
  Credentials credentials;
  RestOptions options;
};

// The socket is opened here, before the library would, since only an open one takes options: a
// server that is gone without a word is noticed in 20 s also where nothing is sent.
void OpenWithKeepAlive(tcp::socket::lowest_layer_type& socket, const tcp& protocol) {
  boost::system::error_code failed;
  if (socket.is_open()) return;  // it has been used before
  socket.open(protocol, failed);
  if (failed) return;  // the library will see the same
  const int fd = socket.native_handle();
  const auto set = [fd](int level, int option, int value) {
    ::setsockopt(fd, level, option, &value, sizeof value);
  };
  ::fcntl(fd, F_SETFD, FD_CLOEXEC);
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, 8);
  set(IPPROTO_TCP, TCP_KEEPINTVL, 4);
  set(IPPROTO_TCP, TCP_KEEPCNT, 3);
  set(IPPROTO_TCP, TCP_USER_TIMEOUT, 20'000);
}

bool IsIpv6(const ServerUrl& url) { return url.host.find(':') != std::string::npos; }

std::shared_ptr<http_client> NewClient(const std::shared_ptr<const Server>& server, Duration idle,
                                       const std::shared_ptr<Handshake>& handshake) {
  const Credentials& credentials = server->credentials;
  const ServerUrl url = OrThrow(ParseServer(credentials.server));
  in_addr ignored = {};
  const bool address = IsIpv6(url) || ::inet_pton(AF_INET, url.host.c_str(), &ignored) == 1;

  http_client_config config;
  config.set_timeout(std::chrono::duration_cast<std::chrono::microseconds>(idle));
  config.set_max_redirects(0);
  config.set_validate_certificates(credentials.check == ServerCheck::kCertificate);
  config.set_tlsext_sni_enabled(!address || !credentials.tls_server_name.empty());
  // For each new connection.
  config.set_ssl_context_callback(
      [server, handshake, host = url.host](boost::asio::ssl::context& context) {
        const std::string& name = server->credentials.tls_server_name;
        const Status ready = PrepareTls(context.native_handle(), server->credentials,
                                        name.empty() ? host : name, handshake);
        if (!ready.ok()) throw LocalFailure(ready.message());
      });
  if (address) {
    config.set_nativehandle_options([tls = url.tls, protocol = IsIpv6(url) ? tcp::v6() : tcp::v4()](
                                        web::http::client::native_handle handle) {
      if (tls) {
        OpenWithKeepAlive(
            static_cast<boost::asio::ssl::stream<tcp::socket&>*>(handle)->lowest_layer(), protocol);
      } else {
        OpenWithKeepAlive(*static_cast<tcp::socket*>(handle), protocol);
      }
    });
  }
  if (!IsIpv6(url)) return std::make_shared<http_client>(credentials.server, config);
  return std::make_shared<http_client>(
      fmt::format("{}://{}:{}{}", url.tls ? "https" : "http", url.host, url.port, url.path),
      config);
}

// What GETs share.
struct SharedClient {
  std::once_flag once;
  std::shared_ptr<http_client> client;
  const std::shared_ptr<Handshake> handshake = std::make_shared<Handshake>(Handshake::Gate::kOpen);
};

// One request, as both sides know it.
struct Flight {
  const Ticket ticket = {};  // the first member goes last
  const std::shared_ptr<const Server> server;
  const HttpRequest request;
  const Duration idle;
  const std::shared_ptr<SharedClient> shared;  // null: a client of its own
  const std::shared_ptr<Handshake> handshake;
  const std::shared_ptr<Inbox> inbox;
  std::shared_ptr<http_client> client = {};
  pplx::cancellation_token_source stop = {};
  // A server cannot act on a request whose headers are incomplete.
  const std::shared_ptr<std::atomic<bool>> headers_written = std::make_shared<std::atomic<bool>>();
};

http_request RequestOf(const Flight& flight) {
  constexpr std::array kMethods = {"GET", "POST", "PUT", "PATCH", "DELETE"};
  const HttpRequest& from = flight.request;
  http_request request(kMethods.at(static_cast<std::size_t>(from.method)));
  request.set_request_uri(web::uri(from.path));
  if (!from.body.empty()) request.set_body(from.body, from.content_type);
  request.headers().add("Accept", "application/json");
  request.headers().add("User-Agent", flight.server->options.user_agent);
  const Credentials& credentials = flight.server->credentials;
  const std::string token = OrThrow(ReadToken(credentials));
  if (!token.empty()) request.headers().add("Authorization", "Bearer " + token);
  // The library takes the name that TLS asks for from here.
  const std::string& name = credentials.tls_server_name;
  if (!name.empty()) {
    request.headers().add("Host", name);
  } else if (const ServerUrl url = OrThrow(ParseServer(credentials.server)); IsIpv6(url)) {
    request.headers().add("Host", url.tls ? url.host : JoinHostPort(url.host, url.port));
  }
  request.set_response_stream(
      Concurrency::streams::streambuf<uint8_t>(std::make_shared<InboxStream>(flight.inbox))
          .create_ostream());
  // The library first reports progress when it has written the headers, even without a body.
  request.set_progress_handler(
      [written = flight.headers_written](web::http::message_direction::direction,
                                         utility::size64_t) { *written = true; });
  return request;
}

// The library's error codes lose their category, so only its text tells these failures apart. The
// text selects the wording of our message and nothing else: all kinds are UNAVAILABLE to callers.
struct Known {
  std::string_view said;
  HttpFailure::Kind kind;
  std::string_view text;
};
constexpr std::array kKnown = {
    Known{"Error resolving", HttpFailure::Kind::kConnect, "cannot resolve the host name"},
    Known{"Failed to resolve", HttpFailure::Kind::kConnect, "cannot resolve the host name"},
    Known{"Failed to connect", HttpFailure::Kind::kConnect, "refused or unreachable"},
    Known{"Request canceled", HttpFailure::Kind::kConnect, "no connection"},  // timed out
    Known{"Error in SSL", HttpFailure::Kind::kTls, "the TLS handshake failed"},
    Known{"Invalid", HttpFailure::Kind::kProtocol, "the response is not HTTP"},
};

HttpFailure FailureOf(const Flight& flight, const std::exception_ptr& thrown) {
  using Kind = HttpFailure::Kind;
  HttpFailure failure{Kind::kClosed, false,
                      "the connection closed before the response was complete"};
  try {
    std::rethrow_exception(thrown);
  } catch (const LocalFailure& local) {
    return {Kind::kLocal, false, local.what()};
  } catch (const http_exception& error) {
    const auto* const known =
        std::find_if(kKnown.begin(), kKnown.end(), [&](const Known& candidate) {
          return std::string_view(error.what()).starts_with(candidate.said);
        });
    if (known != kKnown.end()) {
      failure.kind = known->kind;
      failure.text = known->text;
    }
    const std::string problem = flight.handshake->problem();
    if (error.error_code().value() == static_cast<int>(std::errc::timed_out)) {
      failure.kind = Kind::kTimeout;
      failure.text = "the connection was idle for too long";
    } else if (!problem.empty() && (failure.kind == Kind::kTls || failure.kind == Kind::kClosed)) {
      failure.kind = Kind::kTls;
      failure.text = problem;
    }
  } catch (const std::exception& error) {
    failure.kind = Kind::kLocal;
    failure.text = error.what();
  }
  failure.maybe_sent = flight.handshake->Bar() && *flight.headers_written;
  failure.text = fmt::format("{}: {}", flight.server->credentials.server, failure.text);
  return failure;
}

std::optional<Duration> RetryAfterOf(const http_response& response) {
  const auto header = response.headers().find("Retry-After");
  if (header == response.headers().end()) return std::nullopt;
  const std::string& value = header->second;
  std::uint32_t seconds = 0;
  const auto read = std::from_chars(value.data(), value.data() + value.size(), seconds);
  if (read.ec != std::errc()) return std::nullopt;  // a date, which API servers do not send
  return std::chrono::seconds(seconds);
}

// On a thread of the library, since files are read.
void Send(const std::shared_ptr<Flight>& flight) {
  try {
    const http_request request = RequestOf(*flight);
    if (flight->shared != nullptr) {
      std::call_once(flight->shared->once, [&] {
        flight->shared->client = NewClient(flight->server, flight->idle, flight->handshake);
      });
      flight->client = flight->shared->client;
    } else {
      flight->client = NewClient(flight->server, flight->idle, flight->handshake);
    }
    flight->client->request(request, flight->stop.get_token())
        .then([flight](const http_response& head) {
          if (!flight->inbox->OnHead(head.status_code(), RetryAfterOf(head))) flight->stop.cancel();
          return head.content_ready();
        })
        .then([flight](const pplx::task<http_response>& whole) {
          std::optional<HttpFailure> failure;
          try {
            whole.get();
          } catch (...) {
            failure = FailureOf(*flight, std::current_exception());
          }
          flight->inbox->OnEnd(std::move(failure));
        });
  } catch (...) {
    flight->inbox->OnEnd(FailureOf(*flight, std::current_exception()));
  }
}

}  // namespace

void StartHttp() {
  static std::once_flag once;
  std::call_once(once, [] {
    ::setenv("SSL_CERT_FILE", "/dev/null", 1);  // NOLINT(concurrency-mt-unsafe): no other threads
    ::setenv("SSL_CERT_DIR", "/dev/null", 1);   // NOLINT(concurrency-mt-unsafe)
    // Otherwise OpenSSL takes itself down at exit while the library's threads still use it.
    ::OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
    try {
      crossplat::threadpool::initialize_with_threads(kThreads);
    } catch (const std::exception&) {
      ETALON_CHECK(false, "StartHttp comes before the first request");
    }
  });
}

bool FinishHttp(Duration limit) {
  std::unique_lock lock(AllRequests().mutex);
  return AllRequests().none.wait_for(lock, limit, [] { return AllRequests().open == 0; });
}

// All on the executor.
class RestTransport::State final : public std::enable_shared_from_this<State> {
 public:
  // Either of them.
  struct Receiver {
    UniqueFunction<void(HttpOutcome)> done = {};
    WatchSink* sink = nullptr;
  };

  State(Credentials credentials, Executor& executor, RestOptions options)
      : executor_(executor),
        server_(std::make_shared<Server>(Server{std::move(credentials), std::move(options)})) {}

  const RestOptions& options() const { return server_->options; }

  std::uint64_t Start(HttpRequest request, Duration idle, std::optional<std::size_t> max_line,
                      Receiver receiver) {
    const std::uint64_t id = ++last_id_;
    const bool share = request.method == Method::kGet && !max_line;
    const bool tls = server_->credentials.server.starts_with("https");
    const Deadline deadline = request.deadline;
    const Inbox::Limits limits{options().max_body, options().max_waiting, max_line};
    const auto flight = std::shared_ptr<Flight>(
        new Flight{.server = server_,
                   .request = std::move(request),
                   .idle = idle,
                   .shared = share ? shared_ : nullptr,
                   // Without TLS nothing tells when the first byte is written.
                   .handshake = share ? shared_->handshake
                                      : std::make_shared<Handshake>(tls ? Handshake::Gate::kShut
                                                                        : Handshake::Gate::kOpen),
                   .inbox = std::make_shared<Inbox>(limits, Waker(id))});
    Open& open = open_[id];
    open.flight = flight;
    open.receiver = std::move(receiver);
    if (deadline != Deadline::Never()) {
      open.timer = executor_.PostAt(deadline.when(), [this, id] { GiveUp(id); });
    }
    pplx::create_task([flight] { Send(flight); });
    return id;
  }

  // No callback of it any more.
  void Stop(std::uint64_t id) {
    const auto open = open_.find(id);
    if (open != open_.end()) Remove(open).flight->stop.cancel();
  }

  void StopAll() {
    outlet_->Close();
    while (!open_.empty()) Stop(open_.begin()->first);
  }

 private:
  struct Open {
    std::shared_ptr<Flight> flight;
    Receiver receiver;
    Executor::TimerId timer = 0;
  };

  // Makes a task of Deliver; runs on the library's threads.
  std::function<void()> Waker(std::uint64_t id) {
    return [outlet = outlet_, weak = weak_from_this(), id] {
      outlet->Post([weak, id] {
        if (const auto state = weak.lock()) state->Deliver(id);
      });
    };
  }

  void Deliver(std::uint64_t id) {
    auto open = open_.find(id);
    if (open == open_.end()) return;
    Inbox::Taken taken = open->second.flight->inbox->Take(kSlice);
    for (std::string& line : taken.lines) {
      open->second.receiver.sink->OnLine(std::move(line));
      // It may have ended the watch, or all of us.
      open = open_.find(id);
      if (open == open_.end()) return;
    }
    if (taken.more) Waker(id)();
    if (taken.outcome) End(open, std::move(*taken.outcome));
  }

  void GiveUp(std::uint64_t id) {
    const auto open = open_.find(id);
    const std::shared_ptr<Flight> flight = open->second.flight;
    flight->stop.cancel();
    HttpOutcome outcome;
    outcome.failure = {
        HttpFailure::Kind::kTimeout, flight->handshake->Bar(),
        flight->server->credentials.server + ": timed out before the response was complete"};
    End(open, std::move(outcome));
  }

  void End(std::map<std::uint64_t, Open>::iterator open, HttpOutcome outcome) {
    Open ended = Remove(open);
    if (ended.receiver.sink != nullptr) {
      ended.receiver.sink->OnEnd(std::move(outcome));
    } else {
      ended.receiver.done(std::move(outcome));
    }
  }

  Open Remove(std::map<std::uint64_t, Open>::iterator open) {
    if (open->second.timer != 0) executor_.Cancel(open->second.timer);
    Open removed = std::move(open->second);
    open_.erase(open);
    return removed;
  }

  Executor& executor_;
  const std::shared_ptr<const Server> server_;
  const std::shared_ptr<SharedClient> shared_ = std::make_shared<SharedClient>();
  const std::shared_ptr<Outlet> outlet_ = std::make_shared<Outlet>(executor_);
  std::map<std::uint64_t, Open> open_;
  std::uint64_t last_id_ = 0;
};

RestTransport::RestTransport(Credentials credentials, Executor& executor, RestOptions options)
    : state_(std::make_shared<State>(std::move(credentials), executor, std::move(options))) {}

RestTransport::~RestTransport() { state_->StopAll(); }

void RestTransport::Call(HttpRequest request, UniqueFunction<void(HttpOutcome)> done) {
  state_->Start(std::move(request), state_->options().idle, std::nullopt,
                {.done = std::move(done)});
}

std::unique_ptr<WatchHandle> RestTransport::Watch(HttpRequest request, std::size_t max_line,
                                                  Duration idle, WatchSink& sink) {
  class Handle final : public WatchHandle {
   public:
    Handle(std::weak_ptr<State> state, std::uint64_t id) : state_(std::move(state)), id_(id) {}
    ~Handle() override {
      if (const auto state = state_.lock()) state->Stop(id_);
    }

   private:
    const std::weak_ptr<State> state_;
    const std::uint64_t id_;
  };
  request.deadline = Deadline::Never();
  const std::uint64_t id = state_->Start(std::move(request), idle, max_line, {.sink = &sink});
  return std::make_unique<Handle>(state_, id);
}

}  // namespace etalon::kube
