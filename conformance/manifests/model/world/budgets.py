"""PodDisruptionBudgets in the search of `kubeproof manifests`: their statuses, and whether they allow an eviction.

Most searches do not store the statuses. `Budgets` derives them by running the reference's disruption controller on
the state's pods, and lets the reference API server decide each eviction. Both calls are memoized. Pods are first reduced to what
the controller can distinguish, so that most states hit the cache.
"""

from collections.abc import Sequence

from kubeproof.conformance.manifests.model.cluster.api import (
    Api,
    build_view,
    encode_budget_status,
    parse_budget_status,
    run_until_write,
    try_eviction,
)
from kubeproof.conformance.manifests.model.state import (
    AVAILABLE,
    AWAITED,
    COMPLETED,
    NOW,
    PENDING,
    PHASE,
    PREEMPTED,
    READY,
    TERMINATING,
    BudgetStatus,
    Hosts,
    Memo,
    State,
    StoredBudget,
    change_phase,
)
from kubeproof.conformance.manifests.model.world.controllers import CALL_EFFORT, Controllers
from kubeproof.conformance.manifests.model.world.templates import Templates
from kubeproof.conformance.manifests.planning.effort import Effort
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.client.view import key_of
from kubeproof.impl.controllers.disruption import DISRUPTION

AS_COUNTED = {READY: AVAILABLE, AVAILABLE: AVAILABLE, TERMINATING: TERMINATING, PREEMPTED: TERMINATING, COMPLETED: COMPLETED}
"""The phases that the controller tells apart. All others are like PENDING to it."""
Statuses = tuple[BudgetStatus, ...]
Inputs = tuple[tuple[int, ...], tuple[tuple[int, ...], ...]]
"""The pods and the workloads that the controller reads."""


def encode_counters(stored: StoredBudget) -> Json:
    """Return the numbers in a stored status by their names in the API."""
    return encode_budget_status(stored.status) | {"expectedPods": stored.expected, "disruptedPods": stored.disrupted}


class Budgets:
    """The budgets of a group."""

    def __init__(
        self, budgets: Sequence[Json], api: Api, templates: Templates, controllers: Controllers, hosts: Hosts, effort: Effort
    ) -> None:
        self._budgets = budgets
        self._api = api
        self._templates = templates
        self._controllers = controllers
        self._hosts = hosts
        self._effort = effort
        self._written = Memo(self._run_controller)
        self._statuses: Memo[Inputs, Statuses] = Memo(lambda key: tuple(map(parse_budget_status, self._written[key])))
        self._evictions = Memo(self._request_eviction)
        self._as_counted = Memo(self._reduce_pod)

    def compute_statuses(self, state: State) -> Statuses:
        """Return the status of each budget. It is up to date, unless the controller manager has no leader."""
        if state.outage:
            return state.outage.budgets
        return self._statuses[self._select_inputs(state)]

    def read_statuses(self, state: State) -> Statuses:
        """Return the statuses on which evictions and preemptions are decided. None is stale during the installation."""
        if state.budgets and state.is_installed:
            return tuple([stored.status for stored in state.budgets])
        return self.compute_statuses(state)

    def compute_stored(self, state: State) -> list[StoredBudget]:
        """Return the status that the controller would store for each budget."""
        templates = [self._templates.get(pod) for pod, _ in self._hosts.list_pods(state)]
        disrupted = [number for template in templates if template.marks.is_evicted for number in template.budgets]
        inputs = self._select_inputs(state)
        return [
            StoredBudget(status, written.get("expectedPods", 0), min(disrupted.count(number), stored.disrupted))
            for number, (status, written, stored) in enumerate(
                zip(self._statuses[inputs], self._written[inputs], state.budgets, strict=True)
            )
        ]

    def _select_inputs(self, state: State) -> Inputs:
        pods = [self._as_counted[pod] for pod, _ in self._hosts.list_pods(state)] if self._budgets else []
        return tuple(sorted([pod for pod in pods if pod is not None])), self._controllers.without_statuses[state.workloads]

    def evict(self, pod: int, statuses: Statuses) -> tuple[str, Statuses]:
        """Return why the eviction of a pod is rejected, or "", and the statuses after the attempt."""
        return self._evictions[pod & ~AWAITED, statuses]

    def _reduce_pod(self, pod: int) -> int | None:
        """Return a pod as the disruption controller counts it, or None if no budget selects it or its TTL has removed it."""
        template = self._templates.get(pod)
        is_removed = pod & PHASE == COMPLETED and template.owner and "ttlSecondsAfterFinished" in template.owner["spec"]
        is_selected = template.budgets or template.former_budgets
        phase = PENDING if template.marks.is_evicted else AS_COUNTED.get(pod & PHASE, PENDING)
        return change_phase(self._templates.unmark(pod & ~AWAITED), phase) if is_selected and not is_removed else None

    def _run_controller(self, key: Inputs) -> list[Json]:
        pods, workloads = key
        self._effort.spend((CALL_EFFORT + len(pods)) * len(self._budgets))
        owners = [self._controllers.objects[number] for objects in workloads for number in objects]
        members = [self._templates.object(pod, "n", index) for index, pod in enumerate(pods)]
        view = build_view([*self._budgets, *owners, *members], self._api.release)
        steps = [DISRUPTION.reconcile(view, None, key_of(budget), NOW) for budget in self._budgets]
        return [run_until_write(step, self._api)["status"] for step in steps]

    def _request_eviction(self, key: tuple[int, Statuses]) -> tuple[str, Statuses]:
        pod, statuses = key
        numbers = self._templates.get(pod).budgets
        if not numbers:
            return "", statuses
        own = [(self._budgets[number], statuses[number]) for number in numbers]
        rejection, after = try_eviction(self._templates.object(pod, "n", 0), own, self._api.release)
        changed = dict(zip(numbers, after, strict=True))
        return rejection, tuple([changed.get(number, status) for number, status in enumerate(statuses)])
