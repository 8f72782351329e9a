find_package(OpenSSL REQUIRED)

etalon_library(
  NAME security
  SOURCES authority.cc caller.cc certificate.cc credentials.cc crypto.cc identity.cc openssl.cc policy.cc
          sha256_stream.cc
  HEADERS authority.h caller.h certificate.h credentials.h crypto.h identity.h openssl.h policy.h sha256_stream.h
          text_files.h
  DEPS common text
  LIBS OpenSSL::Crypto nlohmann_json::nlohmann_json
  TESTS caller_test.cc certificate_test.cc credentials_test.cc
  TEST_DEPS security_testing)

etalon_library(
  NAME security_rules
  SOURCES rules.cc
  HEADERS rules.h
  DEPS common security)

etalon_library(
  NAME security_metrics
  SOURCES metrics.cc
  HEADERS metrics.h
  DEPS metrics security security_messages)

etalon_library(
  NAME security_access
  SOURCES access.cc
  HEADERS access.h
  DEPS common proto security text wire
  TESTS access_test.cc)

etalon_library(
  NAME security_testing
  SOURCES testing/test_realm.cc
  HEADERS testing/test_realm.h
  DEPS security)
