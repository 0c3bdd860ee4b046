"""What the failover model remembers about earlier steps."""

from collections import Counter

from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.failover_model import model
from kubeproof.conformance.systems.kubernetes.failover_model.checks.properties import count_requested_pods
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import select_collection
from kubeproof.impl.controllers.pods import is_active


def test_a_pod_is_no_surplus_if_a_former_leader_scales_its_new_replica_set_down():
    strategy = {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}
    given = {"kind": "Deployment", "spec": {"strategy": strategy}, "pods_per_node": 10, "is_revised": True}
    rollout = model(given=given, fault="pause")
    cluster = rollout.system
    states = [*cluster.initial()]
    seen = {*states}
    for state in states:
        new = {move.after for move in cluster.list_moves(state) if min(move.after.left) >= 0} - seen
        seen |= new
        states += new
    withdrawn = [state for state in states if state.past.withdrawn_size]
    assert withdrawn
    for state in withdrawn:
        owners = Counter(pod.owner for pod in select_collection(state.items, "pods") if is_active(pod.value))
        counts = count_requested_pods(cluster.settings, state.workloads, (), state.past.withdrawn_size)
        assert any(count > requested for count, requested in counts) == any(count > 1 for count in owners.values())
    exploration = WholeExploration(rollout, Limits())
    exploration.run()
    assert "more_pods" in exploration.witnessed
