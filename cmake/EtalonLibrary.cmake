# etalon_own_code_first(target library...): of an inline function that several files have, the linker takes the first, and
# a test's own files come first. They are not optimised: with sanitizers that made some tests three times as slow. So the
# libraries come before them, and all that those rest on.
function(etalon_own_code_first target)
  set(files "")
  set(todo ${ARGN})
  set(done "")
  while(todo)
    list(POP_FRONT todo name)
    get_property(ours GLOBAL PROPERTY ETALON_DEPS_${name} SET)
    if(ours AND NOT name IN_LIST done)
      get_property(deps GLOBAL PROPERTY ETALON_DEPS_${name})
      list(APPEND done ${name})
      list(APPEND files $<TARGET_FILE:etalon_${name}>)
      list(APPEND todo ${deps})
    endif()
  endwhile()
  list(JOIN files "," files)
  target_link_options(${target} PRIVATE "LINKER:--whole-archive,${files},--no-whole-archive")
endfunction()

# etalon_library(NAME name SOURCES a.cc ... HEADERS a.h ... DEPS other ... LIBS third::party ...
#                TESTS a_test.cc ... TEST_DEPS other ... SLOW_TESTS pattern ... ALONE b.cc ...
#                [THREADS])
#
# ALONE are those of SOURCES and TESTS with options of their own: nothing is compiled as one with them.
#
# SLOW_TESTS are a test by themselves, <name>.slow, and left out of sanitizer builds: tests that take one and the same
# path hundreds of times, of which other tests take every part once.
#
# THREADS is for libraries whose tests run several threads. They have the label threads, and run under both sanitizers.
#
# Directories that need gRPC set ETALON_WITH_GRPC.
# The tests of all other directories have the label quick, and the target quick builds them.
#
# Makes etalon_<name> (static), <name>_test (ctest label unit), a check that every header compiles alone, and a link
# test: the library as a whole must link against nothing but what it declares, so a hidden dependency cannot appear.
function(etalon_library)
  cmake_parse_arguments(A "THREADS" "NAME" "SOURCES;ALONE;HEADERS;DEPS;LIBS;TESTS;TEST_DEPS;SLOW_TESTS" ${ARGN})
  set(target etalon_${A_NAME})
  set(deps ${A_DEPS})
  list(TRANSFORM deps PREPEND etalon_)

  set(ETALON_ALONE ${A_ALONE})
  etalon_batches(sources ${A_NAME} ${A_SOURCES})
  add_library(${target} STATIC ${sources} ${A_HEADERS})
  set_property(GLOBAL APPEND PROPERTY ETALON_LIBRARIES ${target})
  set_property(GLOBAL PROPERTY ETALON_DEPS_${A_NAME} ${A_DEPS})
  target_include_directories(${target} PUBLIC ${ETALON_INCLUDE_ROOTS})
  target_compile_options(${target} PRIVATE ${ETALON_WARNINGS})
  target_link_libraries(${target} PUBLIC ${deps} ${A_LIBS} Threads::Threads)
  etalon_uses_messages(messages ${deps})
  if(messages)
    set_property(GLOBAL APPEND PROPERTY ETALON_WITH_MESSAGES ${target})
  endif()
  etalon_precompile(${target} ${deps})

  set(alone "")
  foreach(header ${A_HEADERS})
    # A source file includes its own header first, which proves the same where it is compiled alone or first of its
    # batch. What is forgotten of the standard library, lint finds everywhere.
    string(REGEX REPLACE "\\.h$" ".cc" own_source ${header})
    if(own_source IN_LIST A_SOURCES)
      continue()
    endif()
    string(REPLACE "/" "_" stem ${header})
    set(file ${CMAKE_CURRENT_BINARY_DIR}/alone/${A_NAME}_${stem}.cc)
    file(RELATIVE_PATH path ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/${header})
    file(CONFIGURE OUTPUT ${file} CONTENT "#include \"${path}\"\n" @ONLY)
    list(APPEND alone ${file})
  endforeach()
  if(NOT ETALON_SANITIZE)
    file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/alone/${A_NAME}_main.cc
         CONTENT "int main() { return 0; }\n" @ONLY)
    add_executable(${A_NAME}_linktest ${CMAKE_CURRENT_BINARY_DIR}/alone/${A_NAME}_main.cc)
    if(alone)
      add_library(${A_NAME}_headers OBJECT ${alone})
      target_compile_options(${A_NAME}_headers PRIVATE ${ETALON_WARNINGS} -Wno-unused-function -O0 -g0)
      target_link_libraries(${A_NAME}_headers PRIVATE ${target})
    endif()
    target_link_libraries(${A_NAME}_linktest PRIVATE "$<LINK_LIBRARY:WHOLE_ARCHIVE,${target}>")
    add_test(NAME ${A_NAME}.link COMMAND ${A_NAME}_linktest)
    set_tests_properties(${A_NAME}.link PROPERTIES LABELS "unit;link")
    set_property(GLOBAL APPEND PROPERTY ETALON_UNIT_TESTS ${A_NAME}_linktest)
  endif()

  if(A_TESTS)
    set(test_deps ${A_TEST_DEPS})
    list(TRANSFORM test_deps PREPEND etalon_)
    etalon_batches(tests ${A_NAME}_test ${A_TESTS})
    add_executable(${A_NAME}_test ${tests})
    target_link_libraries(${A_NAME}_test PRIVATE ${target} ${test_deps} GTest::gtest_main GTest::gmock)
    etalon_own_code_first(${A_NAME}_test ${A_NAME} ${A_TEST_DEPS})
    etalon_test_code(${A_NAME}_test ${target} ${test_deps})
    list(JOIN A_SLOW_TESTS ":" slow)
    add_test(NAME ${A_NAME} COMMAND ${A_NAME}_test --gtest_brief=1 --gtest_filter=-${slow})
    set_tests_properties(${A_NAME} PROPERTIES LABELS unit TIMEOUT 1800)  # sanitizers, and what time other tests leave
    if(A_SLOW_TESTS AND NOT ETALON_SANITIZE)
      add_test(NAME ${A_NAME}.slow COMMAND ${A_NAME}_test --gtest_brief=1 --gtest_filter=${slow})
      set_tests_properties(${A_NAME}.slow PROPERTIES LABELS unit TIMEOUT 900)
    endif()
    if(NOT ETALON_WITH_GRPC)
      set_property(TEST ${A_NAME} APPEND PROPERTY LABELS quick)
      set_property(GLOBAL APPEND PROPERTY ETALON_QUICK ${A_NAME}_test)
    endif()
    if(A_THREADS)
      set_property(TEST ${A_NAME} APPEND PROPERTY LABELS threads)
      set_property(GLOBAL APPEND PROPERTY ETALON_THREADED ${A_NAME}_test)
    endif()
    set_property(GLOBAL APPEND PROPERTY ETALON_UNIT_TESTS ${A_NAME}_test)
  endif()
endfunction()

# etalon_program(NAME etalon-storage SOURCES main.cc DEPS ... [SYSTEM_MALLOC])
#
# SYSTEM_MALLOC is for a program that allocates little. It saves the 4 MB that tcmalloc needs for itself.
function(etalon_program)
  cmake_parse_arguments(A "SYSTEM_MALLOC" "NAME" "SOURCES;DEPS;LIBS" ${ARGN})
  set(deps ${A_DEPS})
  list(TRANSFORM deps PREPEND etalon_)
  etalon_batches(sources ${A_NAME} ${A_SOURCES})
  add_executable(${A_NAME} ${sources})
  target_include_directories(${A_NAME} PRIVATE ${ETALON_INCLUDE_ROOTS})
  target_compile_options(${A_NAME} PRIVATE ${ETALON_WARNINGS})
  target_link_libraries(${A_NAME} PRIVATE ${deps} ${A_LIBS})
  if(NOT ETALON_SANITIZE)
    if(NOT A_SYSTEM_MALLOC)
      target_link_libraries(${A_NAME} PRIVATE ${ETALON_MALLOC})
    endif()
    set_target_properties(${A_NAME} PROPERTIES
                          RULE_LAUNCH_LINK "${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/cmake/link_static.py")
  endif()
  set_target_properties(${A_NAME} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
endfunction()
