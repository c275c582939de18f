# The bank of the scenario `application`, with 30 clients that queue on one row of each database. No block in that queue
# may fail when an owner changes. The variable BANK selects the client package.
duration: 45s
calm: 5s
datacenters: [dc1, dc2, dc3]
rtt: [0 80 80, 80 0 80, 80 80 0]

databases:
  - {name: ledger, kind: postgresql, in: dc1, standbys: [dc2], ids: transfer.id}
  - {name: shop, kind: mariadb, in: dc2, standbys: [dc3], ids: transfer.id}

application:
  in: [dc1]
  setup: bash bank/bank setup
  run: BANK_THREADS=30 BANK_ACCOUNTS=1 bash bank/bank run
  check: bash bank/bank check

limits: {failed: 0, unknown: 0, pause: 4s}

faults:
  - {kind: kill, at: 0s, for: 6s, target: ledger-owner}
  - {kind: kill, at: 18s, for: 6s, target: shop-owner}
