#!/usr/bin/env bash
# Sourced from the top of the source tree. Provides the release that ETALON_RELEASE names, by default 0.1.0, and sets
# `released_version`, `released_commit`, `released_source`, `released_bin`, and its highest formats: `released_format` for data
# and, if it has backups, `released_backup_format`.
# The programs are built from git, unless a variable such as ETALON_RELEASED_BIN_0_2_0 names a directory that has them.
# For 0.1.0, ETALON_RELEASED_BIN does the same.
# shellcheck disable=SC2034  # The tests use the variables.
released_version=${ETALON_RELEASE:-0.1.0}
case $released_version in
  0.1.0)
    released_commit=4027816 released_format=1 released_targets=(programs)
    released_bin=${ETALON_RELEASED_BIN_0_1_0:-${ETALON_RELEASED_BIN:-}}
    ;;
  0.2.0)
    released_commit=4445d93 released_format=5 released_backup_format=1 released_targets=(programs etalon-conformance)
    released_bin=${ETALON_RELEASED_BIN_0_2_0:-}
    ;;
  0.3.0)
    released_commit=f3f6f32 released_format=6 released_backup_format=2 released_targets=(programs etalon-conformance)
    released_bin=${ETALON_RELEASED_BIN_0_3_0:-}
    ;;
  *)
    echo "ETALON_RELEASE must be 0.1.0, 0.2.0 or 0.3.0, not '$released_version'" >&2
    exit 2
    ;;
esac
released_source=$PWD/build/released-$released_version

# Creates `released_source`. With ready programs, it exists only after this call.
extract_released_source() {
  [ ! -d "$released_source" ] || return 0
  if ! git cat-file -e "$released_commit^{commit}"; then
    echo "commit $released_commit is not in this clone: run 'git fetch --unshallow'" >&2
    exit 1
  fi
  mkdir -p "$released_source.part"
  git archive "$released_commit" | tar -x -C "$released_source.part"
  mv "$released_source.part" "$released_source"
}

if [ -z "$released_bin" ]; then
  extract_released_source
  # A release may need packages that the current version does not. It gets the compiler with which it was released.
  # shellcheck source=/dev/null
  (cd "$released_source" && . scripts/deps.sh && etalon_install_all && CC=/usr/bin/gcc CXX=/usr/bin/g++ cmake --preset release >/dev/null &&
    cmake --build build/release -j "$(nproc)" --target "${released_targets[@]}")
  released_bin=$released_source/build/release/bin
fi
released_bin=$(realpath -e "$released_bin")
