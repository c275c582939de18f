# A bank workload over databases and keys, under every kind of fault. It needs --database.
duration: 150s
calm: 15s
settle: 60s

datacenters: [virginia, ireland, tokyo]
rtt-file: regions.csv
jitter: 1ms
coordinators: 3
participants: 2 # the `replace` fault destroys the last one of a datacenter

times:
  retention: 20s # short, so that `long-down` can outlast it
  txid-skew: 5s

loads:
  - {kind: sql, clients: 6, keys: 30, timeout: 8s, dies: true}

mix:
  kinds: [all]
  every: 4800ms
  for: 4s

beside: [] # feeds and backups do not cover databases
