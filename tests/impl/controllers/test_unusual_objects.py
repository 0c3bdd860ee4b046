"""Objects that are legal but rare, with what the real controllers do for them (benchmarks/real_logs)."""

from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.replica_set import replica_set
from kubeproof.impl.controllers.stateful_set import stateful_set
from tests.impl.controllers.bench import Bench, workload

CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}


def test_a_template_needs_no_labels():
    bench = Bench(replica_set(AS_RELEASED))
    spec = workload(replicas=1) | {"selector": {"matchExpressions": [{"key": "app", "operator": "DoesNotExist"}]}}
    bench.create("ReplicaSet", "web", spec=spec | {"template": {"spec": spec["template"]["spec"]}})
    assert bench.get("ReplicaSet", "web")["status"]["fullyLabeledReplicas"] == 1


def test_a_claim_gets_the_finalizers_of_its_template():
    bench = Bench(stateful_set(AS_RELEASED))
    template = {"metadata": {"name": "data", "namespace": "other", "finalizers": ["example.com/hold"]}, "spec": CLAIM}
    bench.create("StatefulSet", "web", spec=workload(replicas=1, volumeClaimTemplates=[template]))
    assert "example.com/hold" in bench.get("PersistentVolumeClaim", "data-web-0")["metadata"]["finalizers"]


def test_a_negative_history_limit_keeps_all_revisions():
    bench = Bench(stateful_set(AS_RELEASED))
    bench.create("StatefulSet", "web", spec=workload(replicas=1, revisionHistoryLimit=-1))
    bench.patch("StatefulSet", "web", {"spec": {"template": {"metadata": {"annotations": {"version": "2"}}}}})
    assert len(bench.all("ControllerRevision")) == 2
