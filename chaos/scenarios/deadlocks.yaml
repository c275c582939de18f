# The bank of the scenario `application`, with few accounts, and with transfers that enter the two databases in either
# order. They deadlock all the time, and use the retry function. The variable BANK selects the client package.
duration: 50s
calm: 10s
datacenters: [dc1, dc2, dc3]
rtt: [0 80 80, 80 0 80, 80 80 0]

databases:
  - {name: ledger, kind: postgresql, in: dc1, standbys: [dc2], ids: transfer.id}
  - {name: shop, kind: mariadb, in: dc2, standbys: [dc3], ids: transfer.id}

application:
  in: [dc1, dc2]
  setup: bash bank/bank setup
  run: BANK_THREADS=4 BANK_ACCOUNTS=3 BANK_ORDER=random BANK_RETRY=1 bash bank/bank run
  check: bash bank/bank check

limits: {failed: 0, unknown: 0, pause: 8s}

faults:
  - {kind: kill, at: 0s, for: 6s, target: ledger-owner}
  - {kind: kill, at: 18s, for: 6s, target: shop-owner}
