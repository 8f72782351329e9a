#!/usr/bin/env bash
# Sourced by the upgrade tests from the top of the source tree. Sets `released_bin` to the programs of the last release.
# They are built from git into build/released, unless ETALON_RELEASED_BIN names a directory that already has them.
released_commit=4027816
released_bin=${ETALON_RELEASED_BIN:-build/released/build/release/bin}

if [ -z "${ETALON_RELEASED_BIN:-}" ]; then
  if [ ! -d build/released ]; then
    if ! git cat-file -e "$released_commit^{commit}"; then
      echo "commit $released_commit is not in this clone: run 'git fetch --unshallow' or set ETALON_RELEASED_BIN" >&2
      exit 1
    fi
    mkdir -p build/released.part
    git archive "$released_commit" | tar -x -C build/released.part
    mv build/released.part build/released
  fi
  (cd build/released && cmake --preset release >/dev/null && cmake --build build/release -j "$(nproc)" --target programs)
fi
released_bin=$(realpath -e "$released_bin")
