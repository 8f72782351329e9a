apiVersion: v2
name: etalon
description: The operator of Etalon, and the definition of the ShardedCollection
type: application
version: 0.2.0
appVersion: "0.2.0"
kubeVersion: ">=1.30.0-0"
