#!/usr/bin/env bash
# Prints how many compilers to run at once: ETALON_JOBS, or one for each core that has 2 GiB of memory.
set -eu
cores=$(nproc)
fitting=$(awk '/^MemTotal:/ { print int($2 / 2097152 + 0.5) }' /proc/meminfo)
echo "${ETALON_JOBS:-$((fitting < 1 ? 1 : fitting < cores ? fitting : cores))}"
