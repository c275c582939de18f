# Nodes return to an earlier copy of their data directories. Each participant is a synchronous replica of all/, the
# primary of its own majority prefix, and a standby of the other two.
duration: 60s
calm: 4s
settle: 60s

datacenters: [ams, fra, lhr]
rtt: [0 8 10, 8 0 14, 10 14 0]
coordinators: 3

times: {in-doubt-timeout: 2s}

placement:
  - {prefix: p/, writes: majority}

loads:
  - {kind: bank, clients: 3, keys: 24, timeout: 8s}
  - {kind: list, clients: 3, keys: 12, timeout: 8s}
  - {kind: register, clients: 3, keys: 12, timeout: 8s}
  - {kind: set, clients: 3, timeout: 8s}

faults:
  - {kind: snapshot-restore, at: 0s, for: 4s, target: ams-p}
  - {kind: snapshot-restore, at: 18s, for: 4s, target: fra-c}
  - {kind: snapshot-restore, at: 36s, for: 4s, target: lhr-p}
