# Needs an API server: no test of ctest's, e2e/apiserver runs it.
add_executable(apiserver_test EXCLUDE_FROM_ALL apiserver_test.cc)
etalon_test_code(apiserver_test)
target_link_libraries(apiserver_test PRIVATE etalon_env_posix etalon_kube_http etalon_kube_informer etalon_kube_lease
                                             GTest::gtest_main)

# e2e/crd compares its verdicts with those of an API server.
add_executable(manifest_verdicts EXCLUDE_FROM_ALL manifest_verdicts.cc)
etalon_test_code(manifest_verdicts etalon_operator_local)
target_link_libraries(manifest_verdicts PRIVATE etalon_operator_local)
