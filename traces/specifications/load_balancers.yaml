# No recording of a cloud-controller-manager ships, so what a log can show is open.
unseen:
  - names: [update_backends, fail, start_ensure.cached_nodes, complete_ensure.is_awaited, delete_balancer.worker_is_free]
    because: No log of Kubernetes shows the calls to the cloud, or the backends of a load balancer.
  - names: [observe_nodes, restart, observe_service.has_event]
    because: They change only the queues and the caches of the controller.
