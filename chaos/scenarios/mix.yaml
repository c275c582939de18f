# Every kind of fault except `lost` and the partial failures at least once, in two and a half minutes.
# `make chaos` runs this first.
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
  - {kind: bank, clients: 4, keys: 24, timeout: 8s, dies: true}
  - {kind: list, clients: 3, keys: 12, timeout: 8s, think: 100ms}
  - {kind: register, clients: 3, keys: 12, timeout: 8s, think: 100ms}
  - {kind: set, clients: 2, timeout: 8s, think: 100ms}
  - {kind: routes, clients: 2, timeout: 8s, think: 200ms}
  - {kind: counter, clients: 2, keys: 1, timeout: 8s, think: 100ms}
  - {kind: large, clients: 1, keys: 40, timeout: 8s, think: 1s}
  - {kind: levels, clients: 3, keys: 8, timeout: 8s, think: 60ms, dies: true} # each client has its own handle
  - {kind: interactive, clients: 2, keys: 6, timeout: 8s, think: 100ms}
  - {kind: readwrite, clients: 2, keys: 6, timeout: 8s, think: 100ms}
  - {kind: tickets, clients: 2, keys: 2, timeout: 8s, think: 100ms}
  - {kind: local, clients: 3, keys: 12, timeout: 8s, think: 200ms} # the latency baseline

mix:
  kinds: [all]
  every: 4800ms
  for: 4s
