find_package(absl REQUIRED)
add_subdirectory(lua)

etalon_library(
  NAME function
  SOURCES budget.cc failure.cc hazards.cc interpreter.cc json.cc long_number.cc modules.cc number_text.cc pattern.cc
          range_binding.cc sandbox.cc space_object.cc spellings.cc string_library.cc table_library.cc transaction_binding.cc
  HEADERS budget.h failure.h hazards.h interpreter.h json.h long_number.h lua_api.h modules.h number_text.h pattern.h
          range_binding.h run_table.h sandbox.h space_object.h spellings.h string_library.h table_library.h transaction.h
          transaction_binding.h
  DEPS common env text
  LIBS etalon_lua absl::cleanup absl::function_ref absl::strings nlohmann_json::nlohmann_json fmt::fmt
  TESTS budget_test.cc exact_json_test.cc hazards_test.cc interpreter_test.cc json_test.cc library_test.cc
        language_test.cc sandbox_test.cc transaction_binding_test.cc)
target_compile_definitions(function_test PRIVATE ETALON_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
