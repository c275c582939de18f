# Every prefix of the workloads has `writes: majority`, and each datacenter is the primary of at least one. Each
# fault costs a primary, so a standby takes over, and the primary gets its prefixes back when it has recovered.
duration: 150s
calm: 10s
settle: 60s

datacenters: [virginia, ireland, tokyo]
rtt-file: regions.csv
coordinators: 3

placement:
  - {prefix: all/, writes: majority}
  - {prefix: p/, writes: majority}

loads:
  - {kind: bank, clients: 3, keys: 24, timeout: 8s, dies: true}
  - {kind: list, clients: 3, keys: 12, timeout: 8s, think: 100ms}
  - {kind: register, clients: 3, keys: 12, timeout: 8s, think: 100ms}
  - {kind: routes, clients: 3, timeout: 8s, think: 100ms}
  - {kind: counter, clients: 3, keys: 1, timeout: 8s, think: 100ms}
  - {kind: tickets, clients: 3, keys: 2, timeout: 8s, think: 100ms}
  - {kind: levels, clients: 3, keys: 8, timeout: 8s, think: 100ms}
  - {kind: interactive, clients: 3, keys: 8, timeout: 8s, think: 100ms}

beside: [feed, backups]

faults:
  - {kind: kill, at: 0s, for: 8s, target: virginia}
  - {kind: isolate, at: 25s, for: 8s, target: virginia}
  - {kind: kill, at: 50s, for: 8s, target: ireland-p}
  - {kind: pause, at: 70s, for: 8s, target: tokyo}
  - {kind: disk-hang, at: 95s, for: 10s, target: virginia-p}
  - {kind: all-killed, at: 125s, for: 2s}
