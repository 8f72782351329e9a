# Uses an installed Etalon client, or fetches it if ETALON_GIT_URL is set.
cmake_minimum_required(VERSION 4.4)
project(bank LANGUAGES C CXX)

set(ETALON_GIT_URL "" CACHE STRING "The URL of Etalon's git repository")
set(ETALON_GIT_TAG main CACHE STRING "The branch, tag or commit to fetch")

if(ETALON_GIT_URL)
  include(FetchContent)
  FetchContent_Declare(etalon GIT_REPOSITORY ${ETALON_GIT_URL} GIT_TAG ${ETALON_GIT_TAG} SOURCE_SUBDIR clients/cpp)
  FetchContent_MakeAvailable(etalon)
else()
  find_package(EtalonClient 0.2 REQUIRED)
endif()

add_executable(bank bank.cc)
target_link_libraries(bank PRIVATE etalon::client)
