# Each datacenter in turn fails and returns: its nodes are killed and its links are cut. Clients keep writing
# keys that all three replicate. Each failed replica is dropped, and it catches up before the next one fails.
# Between the failures, a replica is replaced, a prefix moves, and a node is added. The seed chooses where.
duration: 130s
calm: 10s
settle: 60s

datacenters: [virginia, ireland, tokyo]
rtt-file: regions.csv
coordinators: 3
participants: 2

loads:
  - {kind: routes, clients: 4, timeout: 8s, think: 50ms}
  - {kind: counter, clients: 3, keys: 1, timeout: 8s, think: 100ms}
  - {kind: list, clients: 3, keys: 12, timeout: 8s, think: 100ms}
  - {kind: register, clients: 3, keys: 12, timeout: 8s, think: 100ms}
  - {kind: levels, clients: 3, keys: 8, timeout: 8s, think: 60ms}
  - {kind: bank, clients: 3, keys: 24, timeout: 8s}

faults:
  - {kind: kill, at: 2s, for: 10s, target: virginia}
  - {kind: isolate, at: 2s, for: 10s, target: virginia}
  - {kind: replace, at: 24s, for: 15s}
  - {kind: kill, at: 42s, for: 10s, target: ireland}
  - {kind: isolate, at: 42s, for: 10s, target: ireland}
  - {kind: move, at: 66s, for: 8s}
  - {kind: kill, at: 82s, for: 10s, target: tokyo}
  - {kind: isolate, at: 82s, for: 10s, target: tokyo}
  - {kind: add, at: 105s, for: 8s}
