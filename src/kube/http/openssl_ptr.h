#pragma once

#include <memory>

namespace etalon::kube {

// OpenSSL's objects go by functions of their own: OpenSslPtr<X509, X509_free>.
template <auto kFree>
struct OpenSslFree {
  template <class T>
  void operator()(T* held) const {
    kFree(held);
  }
};
template <class T, auto kFree>
using OpenSslPtr = std::unique_ptr<T, OpenSslFree<kFree>>;

}  // namespace etalon::kube
