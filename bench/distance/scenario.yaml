# The cluster of bench/distance/run. From dc1 only shop is distant, from dc2 only ledger, and from dc3 both.
duration: 180s
datacenters: [dc1, dc2, dc3]
rtt: [0 140 140, 140 0 140, 140 140 0]

databases:
  - {name: ledger, kind: postgresql, in: dc1, ids: transfer.id}
  - {name: shop, kind: mariadb, in: dc2, ids: transfer.id}

application:
  in: [dc1, dc2, dc3]
  setup: $APPLICATION setup
  run: $APPLICATION run
  check: $APPLICATION check
