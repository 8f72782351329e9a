apiVersion: v2
name: sharded-collection
description: One ShardedCollection, who may talk to it, and a test that writes and reads
type: application
version: 0.2.0
appVersion: "0.2.0"
kubeVersion: ">=1.30.0-0"
