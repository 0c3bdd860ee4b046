"""The fields that a controller copies: into a new object from its owner, and into an update from the version that it replaces.

Other objects decide only whether there is a new object, and its ordinal, node, hash or size. These are taken from the write.
"""

from collections.abc import Callable, Iterable, Iterator

from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.conformance.systems.kubernetes.objects.partial import JOB_TEMPLATE, MIN_READY, TEMPLATE, Field
from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Bound, Difference
from kubeproof.conformance.systems.kubernetes.write_validation.calls import read_revision
from kubeproof.conformance.systems.kubernetes.write_validation.comparison import compare_stored, compare_write, decode_body
from kubeproof.conformance.systems.kubernetes.write_validation.fields.evidence import Evidence, Undetermined
from kubeproof.conformance.systems.kubernetes.write_validation.fields.isolation import choose_nearest, create_alone
from kubeproof.impl.client.requests import (
    CONTROLLER_REVISIONS,
    CRON_JOBS,
    DAEMON_SETS,
    DEPLOYMENTS,
    JOBS,
    REPLICA_SETS,
    STATEFUL_SETS,
    Object,
    Resource,
    create,
)
from kubeproof.impl.client.view import Key
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.daemon_pods import GENERATION, GENERATION_LABEL, new_pod, target_of
from kubeproof.impl.controllers.deployment import deployment_controller
from kubeproof.impl.controllers.deployment_revisions import max_size, revision_of
from kubeproof.impl.controllers.job import JOB
from kubeproof.impl.controllers.job_pods import index_of
from kubeproof.impl.controllers.pods import condition, pod_of, reference_to
from kubeproof.impl.controllers.revisions import REVISION_LABEL, data_of, template_in
from kubeproof.impl.controllers.rollout import size
from kubeproof.impl.controllers.stateful_set import ordinal_of, stateful_set

STATEFUL_SET = stateful_set(AS_RELEASED)


def check_replica(resource: Resource, evidence: Evidence) -> list[Difference]:
    """Compare a new pod with the template of its ReplicaSet or ReplicationController."""
    return _compare(evidence, _list_owners(evidence, resource, TEMPLATE), lambda owner: pod_of(at(owner, *TEMPLATE), owner))


def check_daemon(evidence: Evidence) -> list[Difference]:
    """Compare a new pod with the template of its DaemonSet. Its label names the generation of that, whatever the lag."""
    pod = evidence.call.body
    labels = at(pod, "metadata", "labels") or {}
    owners = [
        owner
        for owner in _list_shown_owners(evidence, DAEMON_SETS)
        if at(owner, "metadata", "annotations", GENERATION) == labels.get(GENERATION_LABEL, "")
    ]
    owners = owners or _list_owners(evidence, DAEMON_SETS, TEMPLATE)
    return _compare(evidence, owners, lambda owner: new_pod(owner, labels.get(REVISION_LABEL, ""), target_of(pod)))


def check_member(evidence: Evidence) -> list[Difference]:
    """Compare a new pod with the revision of its StatefulSet that it names. All else that it gets from that is immutable."""
    pod = evidence.call.body
    revision = at(pod, "metadata", "labels", REVISION_LABEL)
    owners = _list_shown_owners(evidence, STATEFUL_SETS)
    if not owners or not revision or not at(pod, "metadata", "name") or ordinal_of(pod) < 0:
        raise Undetermined
    stored = evidence.list_shown(CONTROLLER_REVISIONS, Key(evidence.call.key.namespace, revision))
    templates = [template_in(value) for value in stored if at(value, "data", *TEMPLATE)]
    templates += [at(owner, *TEMPLATE) for owner in owners if _has_revision(owner, revision)][:1]

    def make_pod(template: Object) -> Object:
        owner = _renew(owners[0], template=template, replicas=1, ordinals={"start": ordinal_of(pod)})
        return create_alone(evidence, STATEFUL_SET, {STATEFUL_SETS: owner})

    return _compare(evidence, templates, make_pod, REVISION_LABEL)


def check_claim(evidence: Evidence) -> list[Difference]:
    """Compare a new claim, which is called TEMPLATE-SET-ORDINAL, with its immutable template."""
    call = evidence.call
    prefix = call.key.name.rpartition("-")[0]
    specs = []
    for key in evidence.store.list_keys(STATEFUL_SETS, call.key.namespace):
        for owner in evidence.list_values(STATEFUL_SETS, key) if prefix.endswith(f"-{key.name}") else ():
            templates = items(owner, "spec", "volumeClaimTemplates")
            specs += [template["spec"] for template in templates if prefix == f"{at(template, 'metadata', 'name')}-{key.name}"]
    return _compare(evidence, specs, lambda spec: call.body | {"spec": spec})


def check_worker(evidence: Evidence) -> list[Difference]:
    """Compare a new pod with the template of its Job."""
    index = index_of(evidence.call.body)

    def make_pod(job: Object) -> Object:
        job = _renew(job, suspend=False, parallelism=1, completions=max(index, 0) + 1)
        if index > 0:
            job["status"] = {"completedIndexes": f"0-{index - 1}"}
        return create_alone(evidence, JOB, {JOBS: job})

    return _compare(evidence, _list_owners(evidence, JOBS, TEMPLATE), make_pod)


def check_job(evidence: Evidence) -> list[Difference]:
    """Compare a new Job with the template of its CronJob."""

    def make_job(owner: Object) -> Object:
        template = owner["spec"]["jobTemplate"]
        copied = {"labels": at(template, "metadata", "labels"), "ownerReferences": [reference_to(owner)]}
        return {"metadata": evidence.call.body["metadata"] | copied, "spec": template["spec"]}

    return _compare(evidence, _list_owners(evidence, CRON_JOBS, JOB_TEMPLATE), make_job)


def check_revision(resource: Resource, evidence: Evidence) -> list[Difference]:
    """Compare a new ControllerRevision with the template of its owner."""
    owners = [owner for owner in _list_shown_owners(evidence, resource) if _has_revision(owner, evidence.call.key.name)]
    owners = owners or _list_owners(evidence, resource, TEMPLATE)
    return _compare(evidence, owners, lambda owner: evidence.call.body | {"data": data_of(owner)})


def check_replica_set(evidence: Evidence) -> list[Difference]:
    """Compare a new ReplicaSet with the template of its Deployment."""
    controller = deployment_controller(hasher=lambda *_: evidence.call.key.name.rpartition("-")[2])

    def make_replica_set(owner: Object) -> Object:
        return create_alone(evidence, controller, {DEPLOYMENTS: _renew(owner, paused=False)})

    owners = _list_reported(evidence) or _list_owners(evidence, DEPLOYMENTS, TEMPLATE, MIN_READY)
    return _compare(evidence, owners, make_replica_set, "replicas")


def check_size(evidence: Evidence) -> Iterator[Difference]:
    """Check that a ReplicaSet grows to no more than the replicas and the surge of its Deployment, which it has as annotation."""
    call = evidence.call
    limit = max_size(call.body)
    if not limit:
        raise Undetermined
    if call.method == "PUT":
        old = next((old for old in evidence.list_shown(REPLICA_SETS, call.key) if read_revision(old) == call.base), None)
        if old is None or size(old) > max_size(old):
            raise Undetermined  # Proportional scaling multiplies an excess.
        limit = max(limit, size(old))
    if size(call.body) > limit:
        yield Difference(("spec", "replicas"), size(call.body), Bound(f"at most {limit}"))


def list_oversized(evidence: Evidence) -> Iterator[Difference]:
    """Yield the new size of a ReplicaSet that exceeds its limit, if the unknown old one presumably was that of its status."""
    call = evidence.call
    generation = at(call.body, "metadata", "generation")
    is_settled = at(call.body, "status", "observedGeneration") == generation and not at(call.body, "status", "conditions")
    if not is_settled or at(call.response, "metadata", "generation") in (None, generation):
        return
    limit = max_size(call.body)
    is_grown = limit and (at(call.body, "status", "replicas") or 0) <= limit < size(call.body)
    if is_grown and compare_stored(call, evidence.store) is None:
        yield Difference(("spec", "replicas"), size(call.body), Bound(f"at most {limit}"))


def check_kept(evidence: Evidence) -> list[Difference]:
    """Check that the update of a ReplicaSet keeps the template and the selector of the version that it names."""
    changes = compare_stored(evidence.call, evidence.store) or ()
    return [change for change in changes if change.path[:2] in (TEMPLATE, ("spec", "selector"))]


def check_owned(evidence: Evidence) -> Iterator[Difference]:
    """Check that a new object names the owner for which it was made."""
    owners = items(evidence.call.body, "metadata", "ownerReferences")
    # A log shipper may have removed the field from all objects.
    if not any(owner.get("controller") for owner in owners) and evidence.store.has_owners:
        yield Difference(("metadata", "ownerReferences"), owners or None, Bound("a controlling owner"))


def _has_revision(owner: Object, revision: str) -> bool:
    """Whether the status of a StatefulSet names a revision as that of its present template."""
    is_observed = at(owner, "status", "observedGeneration") == owner["metadata"]["generation"]
    return bool(is_observed and at(owner, "status", "updateRevision") == revision)


def _list_reported(evidence: Evidence) -> list[Object]:
    """Return the cached Deployment that a sync sends whole when it reports its new ReplicaSet (getNewReplicaSet)."""
    report = evidence.find_next_write()
    if report is None or (report.method, report.resource) != ("PUT", DEPLOYMENTS) or not at(report.body, "kind"):
        return []
    is_of_creation = at(condition(report.body, "Progressing"), "reason") == "NewReplicaSetCreated"
    return [report.body] if is_of_creation and revision_of(report.body) == revision_of(evidence.call.body) else []


def _find_owner(evidence: Evidence, resource: Resource) -> tuple[Key, str]:
    """Return the key and the uid of the controlling owner."""
    for owner in items(evidence.call.body, "metadata", "ownerReferences"):
        if owner.get("controller") and f"{owner['kind'].lower()}s" == resource.plural:
            return Key(evidence.call.key.namespace, owner["name"]), owner["uid"]
    raise Undetermined


def _list_owners(evidence: Evidence, resource: Resource, *fields: Field) -> list[Object]:
    key, uid = _find_owner(evidence, resource)
    return evidence.list_values(resource, key, *fields, uid=uid)


def _list_shown_owners(evidence: Evidence, resource: Resource) -> list[Object]:
    key, uid = _find_owner(evidence, resource)
    return [owner for owner in evidence.list_shown(resource, key) if owner["metadata"]["uid"] == uid]


def _renew(owner: Object, **spec: object) -> Object:
    """Return an owner as if it had just been created, with other values in its spec."""
    metadata = {name: field for name, field in owner["metadata"].items() if name != "deletionTimestamp"}
    return owner | {"metadata": metadata, "spec": owner["spec"] | spec, "status": {}}


def _compare(evidence: Evidence, sources: Iterable[Object], make: Callable[[Object], Object], *ignored: str) -> list[Difference]:
    call = evidence.call
    bodies = (decode_body(create(call.path, make(source))) for source in sources)
    return choose_nearest(compare_write(call, body, evidence.store, frozenset(ignored)) for body in bodies)
