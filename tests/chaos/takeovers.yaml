# The owners of three databases fail in every way. Each database has two standbys, so that a second fault can strike
# during a takeover. The load has transfers in atomic blocks, groups with ids and failing members, and readers at
# consistent points. tests/chaos/run adds the faults, in an order that the seed chooses, and the duration.
calm: 5s
datacenters: [dc1, dc2, dc3]
rtt: [0 2 2, 2 0 2, 2 2 0]

databases:
  - {name: ledger, kind: postgresql, in: dc1, standbys: [dc2, dc3]}
  - {name: shop, kind: mariadb, in: dc2, standbys: [dc3, dc1]}
  - {name: depot, kind: mysql, in: dc3, standbys: [dc1, dc2]}

application:
  in: [dc1]
  setup: $APPLICATION setup_takeovers
  run: $APPLICATION run_takeovers
  check: $APPLICATION check_takeovers
