# A bank over three databases and keys under every kind of fault. A second load goes through a gateway, in groups with
# failing members and with commits by the application, and readers check both loads at consistent points.
# tests/chaos/run adds kills of the servers and the gateway.
duration: 160s
calm: 15s
datacenters: [dc1, dc2, dc3]
rtt: [0 10 20, 10 0 30, 20 30 0] # A group must prepare all its branches within their timeout.
jitter: 1ms
participants: 2 # The fault `replace` destroys the last one of a datacenter.
times: {retention: 20s, txid-skew: 5s} # The fault `long-down` outlasts the retention time.

databases:
  - {name: ledger, kind: postgresql, in: dc1}
  - {name: shop, kind: mariadb, in: dc2}
  - {name: depot, kind: mysql, in: dc3}

loads:
  - {kind: sql, clients: 6, keys: 30, timeout: 8s, dies: true}

application:
  in: [dc1]
  setup: $APPLICATION setup_databases
  run: $APPLICATION run_databases
  check: $APPLICATION check_databases

mix: {kinds: [all], every: 4800ms, for: 4s}
