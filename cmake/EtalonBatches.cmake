# Two thirds of what a source file costs are headers and templates that its neighbours need as well. So several are
# compiled as one: etalon_batches(out target source...) gives the sources that a target has in place of its own. What
# is in ETALON_ALONE is left as it is.
#
# CMake's own UNITY_BUILD writes absolute paths, by which ccache would find nothing that another clone has compiled.
set(ETALON_BATCH 40 CACHE STRING "How many source files are compiled as one; 1 suits who changes one of them again and again")

# Those with deliberate faults are linked in place of a library's own, so they form batches of their own: see tests/sim/mutants.
if(NOT ETALON_SANITIZE AND NOT CMAKE_BUILD_TYPE STREQUAL Release)
  set(ETALON_WITH_MUTANTS ON)
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(ETALON_MUTANTS ${PROJECT_SOURCE_DIR}/tests/sim/mutants/mutants.py)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/sim/mutants/mutants.toml)
execute_process(COMMAND ${Python3_EXECUTABLE} ${ETALON_MUTANTS} files
                OUTPUT_VARIABLE ETALON_MUTATED COMMAND_ERROR_IS_FATAL ANY)

# etalon_write_batches(out name path...) gives the generated sources that include these files.
function(etalon_write_batches out name)
  set(files "")
  list(LENGTH ARGN count)
  math(EXPR batches "(${count} + ${ETALON_BATCH} - 1) / ${ETALON_BATCH}")
  set(number 0)
  while(number LESS batches)
    # Evenly: the last one is not to be small while the others are large.
    math(EXPR first "${number} * ${count} / ${batches}")
    math(EXPR size "(${number} + 1) * ${count} / ${batches} - ${first}")
    list(SUBLIST ARGN ${first} ${size} members)
    list(TRANSFORM members REPLACE "(.+)" "#include \"\\1\"\n")
    list(JOIN members "" content)
    set(file ${CMAKE_CURRENT_BINARY_DIR}/batches/${name}_${number}.cc)
    file(CONFIGURE OUTPUT ${file} CONTENT "${content}" @ONLY)
    list(APPEND files ${file})
    math(EXPR number "${number} + 1")
  endwhile()
  set(${out} ${files} PARENT_SCOPE)
endfunction()

function(etalon_batches out target)
  file(RELATIVE_PATH here ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
  set(alone "")
  set(together "")
  set(mutated "")
  foreach(source ${ARGN})
    set(group together)
    if(ETALON_WITH_MUTANTS AND ${here}/${source} IN_LIST ETALON_MUTATED)
      set(group mutated)
      set_property(GLOBAL APPEND PROPERTY ETALON_MUTATED_LIBRARIES ${target})
      set_property(GLOBAL APPEND PROPERTY ETALON_MUTATED_IN_${target} ${here}/${source})
    endif()
    if(ETALON_BATCH LESS 2 OR source IN_LIST ETALON_ALONE)
      list(APPEND alone ${source})
    else()
      list(APPEND ${group} ${here}/${source})
    endif()
  endforeach()
  etalon_write_batches(batches ${target} ${together})
  etalon_write_batches(mutated_batches ${target}_mutated ${mutated})
  set(${out} ${alone} ${batches} ${mutated_batches} PARENT_SCOPE)
endfunction()
