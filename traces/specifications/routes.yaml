recordings:
  - files: &log audit/clouded.log.gz
    actions: [change_nodes, start_pass, create_route, mark_available, mark_unavailable, flip_condition]
guards:
  mark_available.has_ranges:
    says: The network of a node without a range is declared available.
    file: *log
    changes:
      - {lines: [3, 8], where: {responseObject.kind: Node}, unset: [responseObject.spec.podCIDR, responseObject.spec.podCIDRs]}
unseen:
  - names: [add_route, remove_route, delete_route, create_route.node_has_range, mark_available.has_routes,
     mark_unavailable.lacks_route, delete_late, list_stale, delete_blackhole]
    because: No log of Kubernetes shows the routes of the cloud.
  - names: [change_nodes.is_later, "start_pass.*"]
    because: No log shows a cache, so only states that were written are tried for it.
