#!/usr/bin/env bash
# Sourced by tests from the top of the source tree. Runs a local collection as local_collection.sh does, with the programs of a
# release (`old`) or of build/dev (`new`).
# shellcheck source=tests/long/released.sh
. tests/long/released.sh
# shellcheck source=tests/long/local_collection.sh
. tests/long/local_collection.sh
# shellcheck disable=SC2034  # The tests use it.
old=$released_bin
# shellcheck disable=SC2034  # The tests use it.
newest=$(grep -oP 'Format = \K\d+' proto/format.h | sort -n | tail -n 1)

# write_manifest SHARDS [LINE]. It always names the released version.
write_manifest() {
  cat >"$work/manifest.new" <<TEXT
apiVersion: sharding.etalon.dev/v1alpha1
kind: ShardedCollection
metadata: {name: orders}
spec:
  version: $released_version
  shardNum: $1
  bucketCount: 60
  replicasPerShard: 3
  shardBy: {field: customer_id, type: String, hash: Crc32}
  spaces: [{name: orders}, {name: accounts}]
  ${2:-}
TEXT
  mv "$work/manifest.new" "$work/manifest.yaml"
}
