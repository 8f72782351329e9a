# The simulator with deliberate faults in the product, to prove that it sees them: docs/internals/mutations.md.
#
# Each source that has faults is compiled once more, from a copy that holds both variants. The copies come before the
# libraries, so that the linker finds every symbol of these sources and leaves the members of the libraries out.
set(table ${CMAKE_CURRENT_SOURCE_DIR}/mutants.toml)

set(sources ${CMAKE_CURRENT_BINARY_DIR}/names.cc)
add_custom_command(OUTPUT ${sources} COMMAND Python3::Interpreter ${ETALON_MUTANTS} names ${sources} DEPENDS ${ETALON_MUTANTS} ${table})
foreach(file ${ETALON_MUTATED})
  set(copy ${CMAKE_CURRENT_BINARY_DIR}/mutated/${file})
  get_filename_component(folder ${copy} DIRECTORY)
  file(MAKE_DIRECTORY ${folder})
  add_custom_command(OUTPUT ${copy} COMMAND Python3::Interpreter ${ETALON_MUTANTS} copy ${file} ${copy}
                     DEPENDS ${ETALON_MUTANTS} ${table} ${PROJECT_SOURCE_DIR}/${file})
  set_source_files_properties(${copy} PROPERTIES HEADER_FILE_ONLY ON)
  list(APPEND sources ${copy})
endforeach()

get_property(libraries GLOBAL PROPERTY ETALON_MUTATED_LIBRARIES)
list(REMOVE_DUPLICATES libraries)
foreach(library ${libraries})
  get_property(files GLOBAL PROPERTY ETALON_MUTATED_IN_${library})
  list(TRANSFORM files PREPEND mutated/)
  etalon_write_batches(batches ${library} ${files})
  list(APPEND sources ${batches})
endforeach()

add_library(sim_mutants OBJECT ${sources})
target_include_directories(sim_mutants PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
target_compile_definitions(sim_mutants PRIVATE ETALON_VERSION="${PROJECT_VERSION}")
target_link_libraries(sim_mutants PRIVATE etalon_sim_cluster)
etalon_precompile(sim_mutants etalon_sim_cluster)

etalon_program(NAME etalon-sim-mutants SOURCES main.cc DEPS sim_cluster)
target_link_libraries(etalon-sim-mutants PRIVATE sim_mutants)

add_test(NAME sim.mutants COMMAND ${Python3_EXECUTABLE} ${ETALON_MUTANTS} run $<TARGET_FILE:etalon-sim-mutants>)
set_tests_properties(sim.mutants PROPERTIES LABELS sim TIMEOUT 0 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
# CI does not build the mutants. It checks only that the text that each one replaces is still in its source.
add_test(NAME lint.mutants COMMAND ${Python3_EXECUTABLE} ${ETALON_MUTANTS} check)
set_tests_properties(lint.mutants PROPERTIES LABELS lint ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
add_test(NAME docs.mutations COMMAND ${Python3_EXECUTABLE} ${ETALON_MUTANTS} doc --check)
set_tests_properties(docs.mutations PROPERTIES LABELS docs ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
