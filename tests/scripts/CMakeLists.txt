# Tests of the real programs as processes on this machine, and of what the documentation says.
# They run the python3 of the PATH, where ./test puts that of build/venv. The one that CMake finds may lack the libraries.
if(ETALON_GRPC)
  add_test(NAME programs.bad_input COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/programs.sh ${PROJECT_BINARY_DIR}/bin)
  add_test(NAME programs.show COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/show.sh ${PROJECT_BINARY_DIR}/bin few)
  add_test(NAME programs.show.whole_index COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/show.sh ${PROJECT_BINARY_DIR}/bin all)
  set_tests_properties(programs.bad_input programs.show programs.show.whole_index PROPERTIES LABELS program TIMEOUT 600)
  set_tests_properties(programs.show programs.show.whole_index PROPERTIES COST 70)
  add_test(NAME programs.install COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/install.sh ${PROJECT_BINARY_DIR})
  set_tests_properties(programs.install PROPERTIES LABELS program TIMEOUT 300)
  add_test(NAME programs.s3_redirect COMMAND ${PROJECT_SOURCE_DIR}/tests/s3/redirect_test.py ${PROJECT_BINARY_DIR}/bin)
  set_tests_properties(programs.s3_redirect PROPERTIES LABELS program TIMEOUT 900)
  add_test(NAME docs.examples COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/docs.sh ${PROJECT_BINARY_DIR}/bin)
  set_tests_properties(docs.examples PROPERTIES LABELS docs TIMEOUT 600)
  add_test(NAME docs.grpcurl COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/grpcurl.sh ${PROJECT_BINARY_DIR}/bin)
  set_tests_properties(docs.grpcurl PROPERTIES LABELS docs TIMEOUT 600)
  set_tests_properties(docs.examples docs.grpcurl programs.show programs.show.whole_index PROPERTIES RESOURCE_LOCK fixed_ports)

  # ./test clients installs what these need, sets ETALON_GO and builds the adapters.
  set(python env PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=clients/python/src python3)
  add_test(NAME clients.go COMMAND sh -c [["${ETALON_GO:-go}" -C clients/go test ./...]])
  add_test(NAME clients.python_generated COMMAND ${python} clients/python/generate.py --check)
  add_test(NAME clients.python COMMAND ${python} -m unittest discover -s clients/python/tests -p *_test.py)
  add_test(NAME clients.java COMMAND mvn -B -ntp -f clients/java -DfailIfNoTests surefire:test checkstyle:check)
  add_test(NAME clients.node COMMAND sh -c "cd clients/node && ./generate --check && npm run lint && npm test")
  # Two Mavens must not download into one local repository at once.
  set_property(TEST clients.java docs.examples APPEND PROPERTY RESOURCE_LOCK maven)
  add_test(NAME clients.uwsgi COMMAND ${python} clients/python/tests/servers/run.py --bin ${PROJECT_BINARY_DIR}/bin --only ^uwsgi/created$)
  add_test(NAME clients.conformance COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/conformance.sh ${PROJECT_BINARY_DIR}/bin go cpp sync node)
  add_test(NAME clients.conformance.java COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/conformance.sh ${PROJECT_BINARY_DIR}/bin go cpp sync java)
  add_test(NAME clients.conformance.asyncio COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/conformance.sh ${PROJECT_BINARY_DIR}/bin go cpp sync asyncio)
  add_test(NAME clients.silent_router COMMAND ${python} tests/scripts/silent_router_test.py ${PROJECT_BINARY_DIR}/bin)
  set_tests_properties(clients.go clients.python_generated clients.python clients.uwsgi clients.conformance clients.conformance.asyncio
                       clients.conformance.java clients.java clients.node clients.silent_router
                       PROPERTIES LABELS clients TIMEOUT 3600 WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(clients.conformance clients.conformance.asyncio clients.conformance.java PROPERTIES RUN_SERIAL ON)
endif()

# The protocol of the transfer, state by state: needs no program of ours.
add_test(NAME docs.model COMMAND python3 ${PROJECT_SOURCE_DIR}/tests/model/check.py --clean)
add_test(NAME docs.model.rules COMMAND python3 ${PROJECT_SOURCE_DIR}/tests/model/check.py)
set_tests_properties(docs.model docs.model.rules PROPERTIES LABELS docs TIMEOUT 900 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)

# The pages that are made from the definition and the protos are current, and the protos took nothing back.
add_test(NAME docs.reference COMMAND python3 ${PROJECT_SOURCE_DIR}/scripts/reference.py --check)
add_test(NAME docs.protos COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/protos_test.py)
add_test(NAME docs.links COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/links_test.py)
set_tests_properties(docs.reference docs.protos docs.links PROPERTIES LABELS "docs;quick" ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)

# The benchmark tables match the committed results.
add_test(NAME docs.benchmarks COMMAND python3 ${PROJECT_SOURCE_DIR}/bench/manual/render.py --check)
add_test(NAME docs.benchmark_tools COMMAND python3 ${PROJECT_SOURCE_DIR}/bench/manual/manual_test.py)
set_tests_properties(docs.benchmarks docs.benchmark_tools PROPERTIES LABELS "docs;quick" ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)

# Needs promtool, as the program tests do.
add_test(NAME programs.monitoring COMMAND python3 ${PROJECT_SOURCE_DIR}/tests/scripts/monitoring_test.py)
set_tests_properties(programs.monitoring PROPERTIES LABELS program TIMEOUT 300 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)

add_test(NAME images.packages COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/make_image_test.py)
set_tests_properties(images.packages PROPERTIES LABELS unit TIMEOUT 60 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)

add_test(NAME scripts.deps COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/deps_test.py)
set_tests_properties(scripts.deps PROPERTIES LABELS unit TIMEOUT 300 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)

add_test(NAME scripts.release COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/release_test.py)
set_tests_properties(scripts.release PROPERTIES LABELS unit TIMEOUT 300 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)

add_test(NAME scripts.precompile COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/precompile_test.py)
set_tests_properties(scripts.precompile PROPERTIES LABELS unit TIMEOUT 300 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
