"""Objects that are legal but rare, with what the real controllers do for them (benchmarks/real_logs)."""

from functools import partial

import pytest

from kubeproof.impl.client.requests import ENDPOINT_SLICES, ENDPOINTS, SERVICES
from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.endpoint_slice import endpoint_slices
from kubeproof.impl.controllers.endpoint_slice_mirroring import ENDPOINT_SLICE_MIRRORING, reconcile
from kubeproof.impl.controllers.replica_set import replica_set
from kubeproof.impl.controllers.stateful_set import stateful_set
from kubeproof.impl.controllers.volumes import best_match
from tests.impl.controllers.bench import Bench, conditions, workload

CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}


def test_a_template_without_labels_gets_no_pods():
    bench = Bench(replica_set(AS_RELEASED))
    spec = workload(replicas=1) | {"selector": {"matchExpressions": [{"key": "app", "operator": "DoesNotExist"}]}}
    bench.create("ReplicaSet", "web", spec=spec | {"template": {"spec": spec["template"]["spec"]}})
    assert conditions(bench.get("ReplicaSet", "web")) == {"ReplicaFailure": "True FailedCreate"}
    assert not bench.all("Pod")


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


def test_an_empty_label_does_not_replace_a_placeholder_slice():
    bench = Bench(endpoint_slices(DEFAULT))
    bench.send(
        "POST", SERVICES.path("default"), {"metadata": {"name": "web"}, "spec": {"selector": {"a": "b"}, "clusterIP": "None"}}
    )
    bench.settle()
    for text, updates in (("", 0), ("front", 1)):
        bench.send(
            "PATCH", SERVICES.path("default", "web"), {"metadata": {"labels": {"tier": text}}}, "application/merge-patch+json"
        )
        bench.settle()
        assert len(bench.bodies("PUT")) == updates


@pytest.mark.parametrize(("other", "is_created"), [("2001:db8::1", True), ("192.0.2.2", False)])
def test_only_with_two_families_may_a_recycled_slice_be_created_again(other, is_created):
    name = ""
    bench = Bench(ENDPOINT_SLICE_MIRRORING._replace(reconcile=partial(reconcile, misname=lambda _: name)))
    web = {"metadata": {"name": "web"}}
    subset = {"addresses": [{"ip": "192.0.2.1"}, {"ip": other}], "ports": [{"port": 80}]}
    bench.send("POST", SERVICES.path("default"), web | {"spec": {"clusterIP": "None"}})
    bench.send("POST", ENDPOINTS.path("default"), web | {"subsets": [subset]})
    bench.settle()
    name = bench.send("GET", ENDPOINT_SLICES.path("default"))["items"][-1]["metadata"]["name"]
    bench.send("PUT", ENDPOINTS.path("default", "web"), web | {"subsets": [subset | {"ports": [{"port": 81}]}]})
    bench.settle()
    assert (bench.bodies("POST")[-1]["metadata"].get("name") == name) == is_created


@pytest.mark.parametrize(("modes", "chosen"), [(["ReadWriteOnce"], "reserved"), (["ReadWriteOnce", "ReadWriteMany"], "free")])
def test_fewer_access_modes_count_more_than_a_reservation(modes, chosen):
    reference = {"namespace": "default", "name": "data", "uid": "1"}
    specs = {
        "free": {"accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"}},
        "reserved": {"accessModes": modes, "capacity": {"storage": "2Gi"}, "claimRef": reference},
    }
    volumes = [{"metadata": {"name": name}, "spec": spec, "status": {"phase": "Available"}} for name, spec in specs.items()]
    assert best_match({"metadata": reference, "spec": CLAIM}, volumes, waits_for_pod=False)["metadata"]["name"] == chosen
