# Transactions over two HTTP services and keys, under every kind of fault. The harness hosts the services, and
# makes them fail too. It needs the program assent-service.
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
  - {kind: services, clients: 8, keys: 12, timeout: 8s, dies: true}

mix:
  kinds: [all]
  every: 4800ms
  for: 4s

beside: [] # feeds and backups do not cover services
