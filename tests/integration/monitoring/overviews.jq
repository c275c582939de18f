# From the overview of a cluster that works, two of 100 nodes and 4,096 prefixes, two seconds apart. Texts end in $markup.
[.nodes[] | select(.role == "coordinator")] as $coordinators
| first(.nodes[] | select(.role == "participant")) as $participant
| .nodes = $coordinators + [range(97) | $participant + {name: "n\(.)", datacenter: "dc\(. % 10 + 1)"}]
| .nodes[] += {disk_bytes: 0, clock_ms: 0, storage_stalled_ms: 0, uptime_ms: 60000}
| .nodes[-1] |= del(.clock_ms) + {disk_full: 1, storage_stalled_ms: 5000, mixed: 1, has_lease: 0, follows_behind_ms: 60000,
                                  database_up: 0, database_diverged: 1,
                                  service_failing: 1, service_abandoned: 1, service_unconfirmed: 1}
| .datacenters = [range(10) as $i | {name: "dc\($i + 1)", round_trips_us: [range(10) | (. - $i | fabs) * 21000 + 200]}]
| .prefixes[1].replicas[0] as $replica
| .prefixes = [range(4096) | {prefix: "p\(.)/", available: true, replicas: [$replica + {node: "n\(. % 97)"}]}]
| .prefixes[4000].replicas += [$replica + {state: "copying", ready: false, copied_bytes: 1048576, total_bytes: 4194304}]
| .doubts = $bad[0].doubts
| .advice = $bad[0].advice
| (.cluster, .advice[].text, (.nodes[] | .name, .version), (.prefixes[4000] | .prefix, .replicas[].node),
   (.slow[] | .txid, .leader), (.doubts[] | .txid, .client, .why)) += $markup
| [., (.time_ms += 2000
       | .nodes[].uptime_ms += 2000
       | .nodes[0].led |= (.buckets[1] += 985 | .buckets[2] += 10 | .buckets[9] += 5
                           | .aborts += 6 | .all_us += 80000000 | .excess_us += 300000)
       | .nodes[1] |= (.incarnation += 1 | .led.buckets[0] += 77))]
