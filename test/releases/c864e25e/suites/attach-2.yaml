name: local-reads
edition: 2
system: etcd
config: { serializableReads: true }
workload: register
nemesis: { scenarios: true }
