"""Finds the hazards of the search of failovers (failover_model/checks/properties.py) in a branch, under the same ids.

The rules of a simulation accept these states, since Kubernetes allows them. The conditions are written anew for real objects, so
the two engines check each other.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from fractions import Fraction

from kubeproof.conformance.run.results.findings import ALL_RELEASES, AnyFinding, Excuse, Finding
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.sweep.plan import Plan
from kubeproof.conformance.sweep.work import has_finished
from kubeproof.conformance.systems.kubernetes.failover_model.checks.properties import HAZARDS
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, controller, items, name, node_of, uid
from kubeproof.conformance.systems.kubernetes.objects.references import make_ref
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, CREATES, DELETES, Write
from kubeproof.conformance.systems.kubernetes.simulation.checks import HAZARD_IDS, CheckedCluster
from kubeproof.impl.control_plane.messages import Call

STUCK_CLIENTS = "stuck_clients"
"""The hazard of the table of outages for a server that runs, and does not serve."""
EFFECTS = {id_: hazard.sentence[0].lower() + hazard.sentence[1:-1] for id_, hazard in HAZARDS.items()} | {
    STUCK_CLIENTS: "clients stay with a server that runs but does not serve"
}
PREVENTIONS = {id_: hazard.prevention for id_, hazard in HAZARDS.items()} | {
    STUCK_CLIENTS: "an endpoint that checks /readyz, and closes the connections to a server that fails it",
    **dict.fromkeys(HAZARD_IDS, HAZARDS["two_leaders"].prevention),
    "stale_release": "a client-go that releases only its own Lease",
}
UNREACHED = {
    **dict.fromkeys(("lost_write", "duplicate_pod"), "a sweep restores no backup"),
    **dict.fromkeys(("deleted_orphan", "remaining_dependent"), "the user of a sweep deletes no workload"),
}
"""The hazards that only the search can find, with the reason."""
OF_PERMANENT_FAULTS = ("outage", "stranded_pod", STUCK_CLIENTS)
"""A sweep has these only in a story with a step that never ends, since each of its single faults heals."""
OF_SOME_WORKLOADS = {
    "broken_anti_affinity": "rollout",
    "overcommitted_node": "scaling",
    **dict.fromkeys(("miscounted_job", "repeated_work", "unexpected_job", "concurrent_jobs")),
    **dict.fromkeys(("exceeded_budget", "deleted_replacement", "deleted_claim", "missing_pod")),
}
"""The hazards that need a certain kind of workload, each with the built-in one (simulation/rivals.py) that can have it."""
SIZES = {"replicasets": "replicas", "statefulsets": "replicas", "jobs": "parallelism"}
Found = Iterator[tuple[str, str]]
"""The ids of hazards, each with a message."""


def make_hazard(id_: str, message: str) -> AnyFinding:
    """Return a finding that fails a sweep only if it is forbidden."""
    return Finding(id_, message, excuse=Excuse(id_, EFFECTS[id_], (id_,), ALL_RELEASES, is_established))


def explain_unreached(id_: str, plans: Sequence[Plan], *, has_own_workloads: bool) -> str:
    """Return why no branch of some plans can show a hazard and what does, or nothing."""
    if id_ in UNREACHED:
        return f"{UNREACHED[id_]}; `kubeproof failover --search` looks for it"
    built_in = [plan.workload for plan in plans if not plan.given]
    if id_ in OF_SOME_WORKLOADS and not (has_own_workloads or OF_SOME_WORKLOADS[id_] in built_in):
        return "this built-in workload cannot have it; give the manifests of your workloads"
    steps = [step for plan in plans if plan.given for story in plan.given.stories.values() for step in story]
    if id_ in OF_PERMANENT_FAULTS and all(step.end_ms is not None for step in steps):
        return "each fault of this sweep ends; add a story with a permanent one, such as `lose`"
    return ""


def is_established(_finding: object, _run: object) -> bool:
    """Stand in for the test of a cause that a branch has already shown."""
    return True


class Hazards:
    """Follows a cluster from its first write on. `findings` has the first occurrence of each hazard."""

    def __init__(self, checked: CheckedCluster) -> None:
        self.findings: dict[str, AnyFinding] = {}
        self._checked = checked
        self._components = {component.name: component for component in checked.cluster.components}
        self._requested: dict[str, int] = {}
        """The most pods that each owner was ever asked for, by its UID."""
        self._scaled_down: set[str] = set()
        self._successes: defaultdict[str, set[str]] = defaultdict(set)
        self._creations: Counter[tuple[str, str]] = Counter()
        """How many pods of each name each owner has had."""
        self._unlisted: dict[str, Object] = {}
        """The Jobs that their CronJobs have not listed as active yet."""
        checked.cluster.connections.taps.append(self._take_message)

    def take_write(self, write: Write) -> None:
        """Check the state after a write."""
        if write.kind == "leases":
            return
        self._remember(write)
        for id_, message in self._check(write, self._checked.safety.history.objects):
            self._note(make_hazard(id_, message)._replace(evidence=(write,)))

    def conclude(self) -> None:
        """Check the last state, in which the controllers are idle."""
        for job in self._unlisted.values():
            if has_finished(self._checked.safety.history.objects.get_by_uid("jobs", uid(job)) or job):
                message = f"{make_ref(job)} has finished, and its CronJob has never listed it as active"
                self.findings.setdefault("unexpected_job", make_hazard("unexpected_job", message))

    def _note(self, finding: AnyFinding) -> None:
        self.findings.setdefault(finding.property, finding._replace(step=self._checked.recording.line))

    def _take_message(self, sender: str, _receiver: str, message: object) -> None:
        own = self._components.get(sender)
        if own and isinstance(message, Call) and own.leads and own.may_write():
            for other in self._components.values():
                if other is not own and other.lease == own.lease and other.leads and other.may_write() and not other.is_paused:
                    first, second = sorted((own.name, other.name))
                    self._note(make_hazard("two_leaders", f"{first} and {second} are both active"))

    def _remember(self, write: Write) -> None:
        value = write.value
        if write.kind in SIZES:
            size = value["spec"].get(SIZES[write.kind], 1)
            if size < self._requested.get(uid(value), 0):
                self._scaled_down.add(uid(value))
            self._requested[uid(value)] = max(size, self._requested.get(uid(value), 0))
        if write.kind == "pods":
            self._creations[controller(value), name(value)] += write.change == CREATES
            if at(value, "status", "phase") == "Succeeded":
                self._successes[controller(value)].add(uid(value))
        elif write.kind == "jobs" and write.change == CREATES and controller(value):
            self._unlisted[uid(value)] = value
        elif write.kind == "cronjobs":
            for job in items(value, "status", "active"):
                self._unlisted.pop(job["uid"], None)

    def _check(self, write: Write, objects: Objects) -> Found:
        value = write.value
        if write.kind == "pods":
            reference = next((each for each in fields.owners(value) if each.get("controller")), None)
            owner = reference and objects.find_owner(value, reference)
            if write.change == BINDS:
                yield from _check_binding(objects, value)
            elif write.change == CREATES and owner:
                yield from self._check_owner(objects, owner)
            elif write.change == DELETES:
                yield from self._check_deletion(objects, write, owner)
        elif write.kind == "jobs" and write.new:
            yield from self._check_job(objects, value)
        elif write.kind == "persistentvolumeclaims" and write.change == DELETES and not self._scaled_down:
            for owner in objects.all("statefulsets", fields.namespace(value)):
                if any(
                    name(value).startswith(f"{name(each)}-{name(owner)}-")
                    for each in items(owner, "spec", "volumeClaimTemplates")
                ):
                    yield "deleted_claim", f"{make_ref(value)} is deleted, although {make_ref(owner)} was not scaled down"

    def _check_owner(self, objects: Objects, owner: Object) -> Found:
        active = [*filter(fields.is_active, objects.list_controlled("pods", uid(owner)))]
        if owner["kind"] == "DaemonSet":  # The affinity of its pods names their node.
            places = Counter(f"{fields.image(pod)} {pod['spec'].get('affinity')}" for pod in active)
            if max(places.values(), default=0) > 1:
                yield "more_pods", f"{make_ref(owner)} has two pods of one version for one node"
        elif len(active) > (most := self._requested.get(uid(owner), len(active))):
            yield "more_pods", f"{make_ref(owner)} has {len(active)} active pods, and never wanted more than {most}"
        if owner["kind"] == "Job":
            yield from self._check_job(objects, owner)

    def _check_job(self, objects: Objects, job: Object) -> Found:
        succeeded = at(job, "status", "succeeded") or 0
        if succeeded > (real := len(self._successes[uid(job)])):
            yield (
                "miscounted_job",
                f"{make_ref(job)} counts {succeeded} successes, although only {format_count(real, 'pod')} had one",
            )
        counted = succeeded + len(items(job, "status", "uncountedTerminatedPods", "succeeded"))
        has_all = counted >= (job["spec"].get("completions") or counted + 1)
        if has_all and any(map(fields.is_active, objects.list_controlled("pods", uid(job)))):
            yield "repeated_work", f"{make_ref(job)} has an active pod, although its status has all its completions"
        cron_job = objects.get_by_uid("cronjobs", controller(job))
        if cron_job and cron_job["spec"].get("concurrencyPolicy") == "Forbid":
            if sum(not has_finished(each) for each in objects.list_controlled("jobs", uid(cron_job))) > 1:
                yield "concurrent_jobs", f"{make_ref(cron_job)} has two active Jobs"

    def _check_deletion(self, objects: Objects, write: Write, owner: Object | None) -> Found:
        pod = write.old or write.value
        if write.request.path.endswith("/eviction") and fields.is_healthy(pod):
            for budget in objects.list_budgets(pod):
                selected = objects.list_labelled_pods(fields.namespace(pod), budget["spec"].get("selector"))
                healthy = sum(fields.is_healthy(each) and fields.is_active(each) for each in selected)
                if healthy < (wanted := at(budget, "status", "desiredHealthy") or 0):
                    yield (
                        "exceeded_budget",
                        f"an eviction leaves {healthy} of the {wanted} healthy pods that {make_ref(budget)} requires",
                    )
        if owner and write.actor == "statefulset-controller" and self._creations[uid(owner), name(pod)] > 1:
            is_current = fields.labels(pod).get("controller-revision-hash") == at(owner, "status", "updateRevision")
            ordinal = int(name(pod).rpartition("-")[2]) - (at(owner, "spec", "ordinals", "start") or 0)
            if is_current and not fields.has_ended(pod) and ordinal < owner["spec"]["replicas"]:
                yield "deleted_replacement", f"{make_ref(pod)} is deleted, although it has already been replaced"


def _check_binding(objects: Objects, pod: Object) -> Found:
    node = objects.get("nodes", node_of(pod))
    if node is None:
        return
    neighbours = [each for each in objects.list_on_node("pods", name(node)) if not fields.has_ended(each)]
    for resource, amount in node["status"]["allocatable"].items():
        if sum(_sum_requests(each, resource) for each in neighbours) > fields.parse_amount(amount):
            yield "overcommitted_node", f"the pods on {name(node)} request more {resource} than it has"
    for other in objects.all("pods"):
        if node_of(other) and fields.is_active(other) and uid(other) != uid(pod):
            if _repels(objects, pod, other) or _repels(objects, other, pod):
                yield "broken_anti_affinity", f"{make_ref(pod)} is bound beside {make_ref(other)}, despite their anti-affinity"


def _sum_requests(pod: Object, resource: str) -> Fraction:
    amounts = [fields.parse_amount(at(each, "resources", "requests", resource)) for each in pod["spec"]["containers"]]
    return sum(amounts, Fraction(resource == "pods"))


def _repels(objects: Objects, pod: Object, other: Object) -> bool:
    """Whether a required anti-affinity of one bound pod forbids the place of another. The API server has merged its keys."""
    here, there = (fields.labels(objects.get("nodes", node_of(each))) for each in (pod, other))
    for term in items(pod, "spec", "affinity", "podAntiAffinity", fields.REQUIRED):
        namespaces = term.get("namespaces") or ([] if "namespaceSelector" in term else [fields.namespace(pod)])
        of_namespace = fields.labels(objects.get("namespaces", fields.namespace(other)))
        is_meant = fields.namespace(other) in namespaces or fields.selects(term.get("namespaceSelector"), of_namespace)
        is_near = term["topologyKey"] in here and here[term["topologyKey"]] == there.get(term["topologyKey"])
        if is_meant and is_near and fields.selects(term.get("labelSelector"), fields.labels(other)):
            return True
    return False
