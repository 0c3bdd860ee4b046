"""Caches that are far behind explain a write, but no cache explains one that takes too many pods."""

from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.write_validation.caches import Cache
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Settings
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.impl.client.requests import DEPLOYMENTS, PERSISTENT_VOLUME_CLAIMS, PODS
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.client.view import Key, key_of
from kubeproof.impl.release import Release
from tests.conformance.systems.kubernetes.logs.audited import AuditedCluster, build_template
from tests.conformance.systems.kubernetes.logs.test_explanations import select
from tests.conformance.systems.kubernetes.write_validation.test_dependence import check
from tests.conformance.systems.kubernetes.write_validation.test_scheduler import Log


def make_cache(log):
    return Cache(Store(log.calls, Settings()), Release.V1_34, "n", log.now - 10, log.now + 1, {}, [PERSISTENT_VOLUME_CLAIMS])


def test_a_sync_may_lack_the_version_that_a_later_one_updates():
    log = Log()
    log.create(PERSISTENT_VOLUME_CLAIMS, "PersistentVolumeClaim", {"namespace": "n", "name": "data"}, spec={})
    claim = log.calls[-1].response
    cache = make_cache(log)
    log.add("statefulset-controller", "DELETE", PODS, Key("n", "other"), "", {})
    log.add("statefulset-controller", "PUT", PERSISTENT_VOLUME_CLAIMS, key_of(claim), "", claim)
    cache.reset(frozenset(), log.calls[1:])
    assert cache.reread(PERSISTENT_VOLUME_CLAIMS, key_of(claim)) == claim
    cache.reset(frozenset(omission for omission, _ in cache.list_omissions()), log.calls[1:])
    assert cache.reread(PERSISTENT_VOLUME_CLAIMS, key_of(claim)) is None


def test_concurrent_deletions_most_likely_mark_all_pods_first():
    log = Log()
    for name in "abc":
        log.add_pod(name, 1)
    start = log.now + 20
    for revision, pod in enumerate([call.response for call in log.calls], 100):
        removed = {"resourceVersion": str(revision), "deletionTimestamp": timestamp(start), "deletionGracePeriodSeconds": 0}
        log.now = start
        log.add("", "DELETE", PODS, key_of(pod), "", {}, pod | {"metadata": pod["metadata"] | removed})
    cache = make_cache(log)
    omitted = frozenset()
    for _ in "abc":
        cache.all(PODS)
        omitted |= {omission for omission, is_likeliest in cache.list_omissions() if is_likeliest}
        cache.reset(omitted, [])
    assert ["deletionTimestamp" in pod["metadata"] for pod in cache.all(PODS)] == [True] * 3


def test_a_status_rules_out_unseen_pods_that_a_rollout_could_count_on():
    cluster = AuditedCluster()
    cluster.create(
        DEPLOYMENTS, "web", replicas=2, selector={"matchLabels": {"app": "web"}}, template=build_template("web", "a:1")
    )
    cluster.run_for(20)
    cluster.change(DEPLOYMENTS, "web", template=build_template("web", "a:2"))
    accepted = [event for event in cluster.events if event["responseStatus"]["code"] < 300]
    step = select(accepted, "update", "replicasets")[0]
    events = accepted[accepted.index(select(accepted, "create", "replicasets")[0]) : accepted.index(step) + 1]
    assert check(events).verdict is Verdict.HOLDS
    step["requestObject"]["spec"]["replicas"] = step["responseObject"]["spec"]["replicas"] = 0
    result = check(events)
    assert result.verdict is Verdict.VIOLATED
    assert result.details.unexplained_writes[0].differences[0].reference == "at least 1"
