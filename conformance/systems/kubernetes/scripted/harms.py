"""Says what happens when a released component breaks a rule, for the scripts in which that is a hazard.

A rule states what should be true, often with its exceptions. The reader of a hazard needs the opposite: what goes wrong.
"""

HARMS = {
    "balancers_have_a_service": "A load balancer outlives its Service, or the finalizer that would delete it, and so leaks.",
    "claims_in_use_stay": "A pod loses its deleted PVC, because the controller reuses a LIST of pods from before that deletion.",
    "completions_not_exceeded": "A Job starts a pod for work that another pod is doing or has already done.",
    "cron_jobs_know_their_jobs": "The status of a CronJob does not list one of its running Jobs.",
    "cron_jobs_start_on_time": "A CronJob does not start a Job that is due, although it lists no active one.",
    "disks_have_one_node": "A ReadWriteOnce volume is attached to a second node, because its first attachment is uncertain.",
    "evicted_for_a_taint": "A pod is evicted, although its node has no NoExecute taint that the pod does not tolerate.",
    "intolerant_pods_are_evicted": "A pod stays on a node for longer than it tolerates one of the NoExecute taints there.",
    "nodes_with_instances_stay": "The cloud controller manager deletes a Node that is ready, or whose machine still exists.",
    "one_daemon_per_node": "A former leader creates a pod of a DaemonSet for a node that already has one.",
    "only_silent_nodes_are_unknown": "A node is declared unreachable, although it has sent a heartbeat within the grace period.",
    "ordinals_are_complete": "A StatefulSet lacks a pod or has not updated one, although it has nothing to wait for.",
    "ordinals_start_in_order": "An ordered StatefulSet creates a pod before the pods with lower ordinals are available.",
    "outage_evicts_nobody": "The pods of one node are evicted while all nodes are unreachable (kubernetes#111385).",
    "pods_leave_namespaces_first": "After a failed request, the other objects of a namespace are deleted before its pods.",
    "quotas_are_kept": "An object is created although that exceeds a ResourceQuota.",
    "released_pods_stay": "A ReplicaSet deletes a pod that a user has taken from it by changing its labels (kubernetes#138818).",
    "remaining_objects_shown": "A terminating namespace reports that it is empty, although it has pods (kubernetes#138208).",
    "resync_changes_nothing": "A controller misses a change, which then waits for an unrelated event or a periodic resync.",
    "routes_stay": "The cloud's route to the pods of a node is deleted, although that node still has these addresses.",
    "services_have_their_balancer": "A Service has no load balancer or one with the wrong nodes, or keeps one that should go.",
    "uninitialized_nodes_stay": "The cloud controller manager deletes a new Node whose machine it has not found yet.",
    "victims_make_way": "The scheduler preempts a pod although no pending pod needs that, or may take its place.",
}
"""The sentence of each hazard, by the id of the rule."""
