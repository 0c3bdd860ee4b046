recordings:
  - files: &log audit/lost-node.log.gz
    actions: [time_passes, renew, observe, start, evict]
  # The plan lost-node, with --node-monitor-grace-period=12s and --node-monitor-period=2s.
  - files: audit/short-grace.log.gz
    actions: [evict]
guards:
  evict.grace_period: &alive
    says: A node is declared unreachable two seconds after a renewal of its Lease, and twelve after another.
    file: *log
    changes:
      - {lines: [27, 28], replace: {node-2: node-1}}
      - {line: 29, end: true}
  evict.seen_in_time: *alive
unseen:
  - names: [stop, evict.leads]
    because: No log shows when a controller stops. The specification election has its Lease.
  - names: [renew.new_renewal, observe.stored]
    because: Each version of a Lease is a new renewal, and no log shows which the controller has observed.
