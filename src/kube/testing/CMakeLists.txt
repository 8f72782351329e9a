# Test-only: nothing in a program links it.
etalon_library(
  NAME kube_testing
  SOURCES fake_transport.cc
  HEADERS fake_transport.h
  DEPS common env)
