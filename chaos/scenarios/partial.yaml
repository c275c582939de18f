# Partial failures, one at a time. Each leaves a healthy majority, which must keep committing. The pauses
# between the faults let the dropped replica catch up.
duration: 270s
calm: 10s
settle: 120s

datacenters: [virginia, ireland, tokyo]
rtt-file: regions.csv
coordinators: 3

loads:
  - {kind: routes, clients: 3, timeout: 8s, think: 100ms}
  - {kind: register, clients: 3, keys: 12, timeout: 8s, think: 100ms}
  - {kind: bank, clients: 3, keys: 24, timeout: 8s, think: 100ms}

faults:
  - {kind: cut-link, at: 0s, for: 15s, target: virginia, peer: tokyo}
  - {kind: disk-hang, at: 30s, for: 15s, target: tokyo-p}
  - {kind: disk-hang, at: 65s, for: 15s, target: virginia-c}
  - {kind: slow-disk, at: 95s, for: 15s, target: ireland}
  - {kind: delay, at: 130s, for: 15s, target: virginia}
  - {kind: stutter, at: 165s, for: 15s, target: tokyo}
  - {kind: flap, at: 200s, for: 15s, target: ireland}
  - {kind: no-inbound, at: 235s, for: 15s, target: virginia}
