#include "security/openssl.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include <utility>

namespace etalon::security {
namespace {

using BioPtr = Owned<BIO, BIO_free>;

BioPtr BioOver(std::string_view text) {
  return BioPtr(BIO_new_mem_buf(text.empty() ? "" : text.data(), static_cast<int>(text.size())));
}

std::string ContentsOf(BIO* bio) {
  BUF_MEM* buffer = nullptr;
  BIO_get_mem_ptr(bio, &buffer);
  return {buffer->data, buffer->length};
}

// Without this callback, OpenSSL would prompt on the terminal for an encrypted key.
int NoPassphrase(char* /*buffer*/, int /*size*/, int /*writing*/, void* /*user*/) { return -1; }

}  // namespace

Result<std::vector<X509Ptr>> ReadX509s(std::string_view pem) {
  const BioPtr bio = BioOver(pem);
  std::vector<X509Ptr> all;
  ERR_clear_error();
  while (X509Ptr next{PEM_read_bio_X509(bio.get(), nullptr, NoPassphrase, nullptr)}) {
    all.push_back(std::move(next));
  }
  const bool at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  // The queue belongs to the thread, and gRPC would take our errors for its own.
  ERR_clear_error();
  if (!at_end) return InvalidArgument("a PEM certificate is damaged or truncated");
  if (all.empty()) return InvalidArgument("no PEM certificate was found");
  return all;
}

Result<KeyPtr> ReadPrivateKey(std::string_view pem) {
  KeyPtr key(PEM_read_bio_PrivateKey(BioOver(pem).get(), nullptr, NoPassphrase, nullptr));
  ERR_clear_error();
  if (!key) return InvalidArgument("no unencrypted PEM private key was found");
  return key;
}

std::string PemOf(const X509& certificate) {
  const BioPtr bio(BIO_new(BIO_s_mem()));
  PEM_write_bio_X509(bio.get(), &certificate);
  return ContentsOf(bio.get());
}

std::string PemOf(const EVP_PKEY& key) {
  const BioPtr bio(BIO_new(BIO_s_mem()));
  PEM_write_bio_PrivateKey(bio.get(), &key, nullptr, nullptr, 0, nullptr, nullptr);
  return ContentsOf(bio.get());
}

}  // namespace etalon::security
