"""`kubeproof record etcd`: runs a workload against a real etcd and records every request and response.

command.py is the entry point, and chooses one of three recorders:

- record.py runs random requests (traffic.py) on a new local cluster, and injects the faults of faults.py.
  Before the first fault, it sends the requests of rare_requests.py.
- scenarios.py reproduces known bugs of etcd with fixed requests.
- shared.py records a store that is already running, to which endpoint.py connects, under the faults of custom_faults.py.

The first and the last share their clients and watchers with `kubeproof conform store`: load.py runs them, workload.py has their
requests, members.py chooses the member for each, and log.py writes the trace. The watchers are in watcher.py, edges.py and
congestion.py, and moments.py has the moments at which faults are aimed.

server.py manages the etcd processes on loopback, member_log.py reads their logs, and client.py is the gRPC client.
"""
