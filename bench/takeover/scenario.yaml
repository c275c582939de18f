# The cluster of bench/takeover/run, which sets the variables, and adds the duration and the faults of each part.
calm: 5s
datacenters: [dc1, dc2, dc3]
rtt: [0 80 80, 80 0 80, 80 80 0]

databases:
  - {name: ledger, kind: postgresql, in: dc1, standbys: [dc2]}
  - {name: shop, kind: mariadb, in: dc1, standbys: [dc2]}

application:
  in: [dc1]
  setup: $LOAD setup
  run: $LOAD $DURING
  check: $LOAD $AFTERWARDS
