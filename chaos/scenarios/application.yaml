# A bank in PostgreSQL and MariaDB, with an application in two datacenters, under each fault of its path in turn.
# The variable BANK selects the client package: python (the default), nodejs, go or java.
duration: 215s
datacenters: [virginia, ireland, tokyo]
rtt-file: regions.csv

databases:
  - {name: ledger, kind: postgresql, in: virginia, standbys: [ireland], ids: transfer.id}
  - {name: shop, kind: mariadb, in: ireland, standbys: [virginia], ids: transfer.id}

application:
  in: [virginia, ireland]
  setup: bash bank/bank setup
  run: bash bank/bank run
  separately: bash bank/bank separately
  check: bash bank/bank check

faults:
  - {kind: kill, at: 0s, for: 1s, target: virginia-app}
  - {kind: pause, at: 14s, for: 6s, target: ireland-app}
  - {kind: cut-link, at: 26s, for: 12s, target: virginia-app, peer: virginia-gateway}
  - {kind: refuse, at: 44s, for: 3s, target: virginia-app, peer: shop-server}
  - {kind: kill, at: 59s, for: 5s, target: ireland-gateway}
  - {kind: kill, at: 68s, for: 8s, target: ledger-owner}
  - {kind: kill, at: 84s, for: 2s, target: shop-server}
  - {kind: cut-link, at: 98s, for: 15s, target: virginia, peer: ireland}
  - {kind: no-quorum, at: 124s, for: 8s}
  - {kind: kill, at: 146s, for: 8s, target: tokyo}
  - {kind: handover, at: 162s, for: 5s, target: shop}
  - {kind: drain, at: 172s, for: 3s, target: ledger}
  - {kind: rolling-restart, at: 180s, for: 15s}
