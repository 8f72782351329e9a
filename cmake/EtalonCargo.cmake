# Finds cargo, which builds the consensus library and downloads the source of Lua.
#
# ETALON_CARGO        which cargo; otherwise the first new enough one of PATH, ~/.cargo/bin and /usr/bin
# Without a network: a warm or vendored registry and CARGO_NET_OFFLINE=true in the environment.
set(ETALON_CARGO_OLDEST 1.100)

function(etalon_cargo_version path out)
  execute_process(COMMAND ${path} --version OUTPUT_VARIABLE text ERROR_QUIET)
  string(REGEX MATCH "[0-9]+\\.[0-9]+" version "${text}")
  set(${out} "${version}" PARENT_SCOPE)
endfunction()

function(etalon_cargo_fits result path)
  etalon_cargo_version(${path} version)
  if(NOT version OR version VERSION_LESS ETALON_CARGO_OLDEST)
    set(${result} FALSE PARENT_SCOPE)
  endif()
endfunction()

if(DEFINED ENV{CARGO} AND NOT ETALON_CARGO)
  set(ETALON_CARGO $ENV{CARGO} CACHE FILEPATH "cargo, at least ${ETALON_CARGO_OLDEST}")
endif()
find_program(ETALON_CARGO NAMES cargo HINTS ENV PATH PATHS $ENV{HOME}/.cargo/bin /usr/bin
             VALIDATOR etalon_cargo_fits DOC "cargo, at least ${ETALON_CARGO_OLDEST}")
set(how "Run scripts/deps.sh, install Rust from https://rustup.rs, or name a cargo by -DETALON_CARGO=...")
if(NOT ETALON_CARGO)
  message(FATAL_ERROR "No cargo of version ${ETALON_CARGO_OLDEST} or newer was found. ${how}")
endif()
etalon_cargo_version(${ETALON_CARGO} cargo_version)
if(NOT cargo_version OR cargo_version VERSION_LESS ETALON_CARGO_OLDEST)
  message(FATAL_ERROR "${ETALON_CARGO} is version '${cargo_version}'; ${ETALON_CARGO_OLDEST} or newer is needed. ${how}")
endif()
