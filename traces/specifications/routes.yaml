# No recording of a cloud-controller-manager ships, so what a log can show is open.
unseen:
  - names: [add_route, remove_route, delete_route, create_route.node_has_range, mark_available.has_routes,
     mark_unavailable.lacks_route]
    because: No log of Kubernetes shows the routes of the cloud.
  - names: [change_nodes.is_later, "start_pass.*"]
    because: No log shows a cache, so only states that were written are tried for it.
