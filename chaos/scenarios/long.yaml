# Like mix.yaml, but for half an hour, with partial failures, more load and more overlap between faults.
# `make chaos-long` runs it.
duration: 30m
calm: 30s
settle: 90s

datacenters: [virginia, ireland, tokyo]
rtt-file: regions.csv
jitter: 1ms
coordinators: 3
participants: 2

times:
  retention: 40s
  txid-skew: 10s

loads:
  - {kind: bank, clients: 6, keys: 30, timeout: 10s, think: 100ms, dies: true}
  - {kind: list, clients: 4, keys: 60, timeout: 10s, think: 200ms}
  - {kind: register, clients: 4, keys: 60, timeout: 10s, think: 200ms}
  - {kind: set, clients: 2, timeout: 10s, think: 200ms}
  - {kind: routes, clients: 3, timeout: 10s, think: 200ms, dies: true}
  - {kind: counter, clients: 3, keys: 1, timeout: 10s, think: 200ms}
  - {kind: large, clients: 1, keys: 40, timeout: 10s, think: 2s}
  - {kind: levels, clients: 4, keys: 12, timeout: 10s, think: 150ms, dies: true} # each client has its own handle
  - {kind: interactive, clients: 3, keys: 20, timeout: 10s, think: 200ms, dies: true}
  - {kind: readwrite, clients: 3, keys: 20, timeout: 10s, think: 200ms}
  - {kind: tickets, clients: 2, keys: 4, timeout: 10s, think: 200ms}
  - {kind: local, clients: 3, keys: 12, timeout: 10s, think: 500ms}

beside: [feed, backups]

mix:
  kinds: [all, partial]
  every: 7s
  for: 7s
