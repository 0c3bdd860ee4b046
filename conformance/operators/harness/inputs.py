"""The input types of the operator harness: the operator with its setup, the user's steps, and the faults to inject.

An `Operator` has what all tests of a campaign share, and an `OperatorTest` what is specific to one. A `Fault` happens either
during a step or at a `Point`, which identifies one request across runs. For example, `kill-after 2 create pods default/web-*
#1` kills the operator after it creates the first such pod in step 2. faults/faults.py describes each kind of fault.

All are plain values, so that they can be sent to worker processes.
"""

from collections.abc import Mapping
from typing import Literal, NamedTuple

from kubeproof.conformance.operators.harness.surroundings import Surroundings
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.serve.manifests import Manifest
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.control_plane.names import SCHEDULER
from kubeproof.impl.node.stand_in import Rule
from kubeproof.impl.release import Release

Verb = Literal["create", "patch", "apply", "delete", "evict", "lose-pod", "lose-node", "add-node", "revive-node", "wait"]
Order = Literal["forward", "reverse"]
"""The order in which the built-in controllers take their turns."""
ORDERS: tuple[Order, ...] = ("forward", "reverse")

FaultKind = Literal[
    "kill-before",
    "kill-after",
    "reject",
    "lose-response",
    "lag",
    "pause",
    "outage",
    "hold",
    "expire",
    "down",
    "stale-restart",
    "freeze",
    "lease-hangs",
    "lease-fails",
    "lease-lost",
    "standby",
    "handover",
    "replicas",
    "fail-read",
    "next-step",
    "touch",
    "upgrade",
    "edit-child",
    "delete-child",
    "reuse-name",
    "foreground",
    "delete-namespace",
    "resync",
    "unavailable",
    "forbidden",
]
AT_WRITES: tuple[FaultKind, ...] = ("kill-before", "kill-after", "reject", "lose-response", "lag", "pause", "outage")
"""The faults that happen at a write of the operator."""
LASTING_ERRORS: tuple[FaultKind, ...] = ("unavailable", "forbidden")
ERRORS_S = 3
"""So long do all requests fail after one of the LASTING_ERRORS. client-go's backoff makes ten attempts in that time."""
AT_REQUESTS: tuple[FaultKind, ...] = ("fail-read", "next-step", "touch", *LASTING_ERRORS)
"""The faults that happen before a request of the operator is served. The others happen at a step."""
NEEDING_REPAIR: tuple[FaultKind, ...] = ("edit-child", "delete-child", "reuse-name")
"""If the state is not the expected one after these, a restart of the operator shows whether it wants that state."""
DETOURS: tuple[FaultKind, ...] = (*NEEDING_REPAIR, "delete-namespace", "resync")
"""The events that leave the plan. A test ends with their step, and the plan's invariants do not apply to it."""
EVENTS: tuple[FaultKind, ...] = (*DETOURS, "foreground", *LASTING_ERRORS)
"""What happens in clusters every day (faults/events.py)."""
READS = ("get", "list")
PAUSES: tuple[FaultKind, ...] = ("pause", "freeze")
"""The faults that leave a former leader."""
FAILOVERS: tuple[FaultKind, ...] = ("kill-before", "kill-after", "outage", *PAUSES)
"""The faults that hit one replica of any program. If that is elected, a standby takes over."""
CUTS: tuple[FaultKind, ...] = ("lease-hangs", "lease-fails", "lease-lost")
"""The faults that cut the leader off from its lock (faults/partition.py)."""
OF_LEADERSHIP: tuple[FaultKind, ...] = ("standby", "handover", *CUTS)
"""The faults that only an elected program gets (leadership.py). A test with one of them has no other fault."""
ANY_NAME = "*"
THE_OPERATOR = "the operator"
LOOPBACK = "127.0.0.1"
NODE = "node-1"
"""The address and the node of each pod of the operator."""
REFERENCE = "kubeproof-reference"
"""The first word of the command that runs the reference (control_plane/in_process.py).

The others are as in `Operator.replaces`, and flags.
"""


class Selection(NamedTuple):
    """Chooses an object whose name is generated: of those with the `labels`, the oldest has the `position` 0."""

    labels: Mapping[str, str] = {}
    position: int = 0


class Step(NamedTuple):
    """Something that a user or the environment does.

    `value` is the object, the merge patch, or for `delete` its apiVersion, kind, name and optional `propagationPolicy`.
    `patch` and `apply` may name a `subresource`. `evict` and `lose-pod` need only `metadata`, with a name or with labels,
    of whose pods the first is meant. `lose-node` names a node, or with the kind Pod a pod on it.
    `add-node` and `revive-node` have the metadata of a Node, and `wait` has `seconds`.
    `send` stands for the action of the operator's `script` that has the same number.
    """

    verb: Verb | Literal["send"]
    value: Object
    select: Selection | None = None
    """It supplies the name that `value` lacks."""
    is_optional: bool = False
    """Whether the test continues if the step is rejected."""
    rests: bool = True
    """Whether the cluster converges before the next step."""

    @property
    def target(self) -> tuple[str, str, str]:
        """The kind, namespace and name of its object."""
        metadata = self.value.get("metadata") or {}
        return self.value.get("kind", ""), metadata.get("namespace") or "default", metadata.get("name", "")

    @property
    def has_content(self) -> bool:
        """Whether it writes more than metadata and a status."""
        return bool(self.value.keys() - {"apiVersion", "kind", "metadata", "status", "subresource"})


class OwnContainer(NamedTuple):
    """The container of the operator's workload for which the command stands in (sandbox/container.py)."""

    workload: Manifest
    name: str
    takes_arguments: bool = True
    files: Mapping[str, str] = {}
    """By their paths in the container, the local files and folders that its image or its init containers would supply."""
    notes: tuple[str, ...] = ()
    """What does not run of its installation."""
    uncalled_webhooks: tuple[str, ...] = ()
    """The names of the webhooks that other workloads of its installation serve."""

    @property
    def service_account(self) -> str:
        """NAMESPACE/NAME of the account of its pod."""
        pod = self.workload.value["spec"]["template"]["spec"]
        return f"{self.workload.metadata['namespace']}/{pod.get('serviceAccountName') or pod.get('serviceAccount') or 'default'}"

    def __str__(self) -> str:
        return f"{self.workload.name}/{self.name}"


class Operator(NamedTuple):
    """An operator, and what all its tests share.

    `command` and `environment` may contain placeholders (sandbox/environment.py). `service_account` is NAMESPACE/NAME; without
    one the operator is the administrator. `images` say how containers behave. `directory` is where the command runs.
    """

    command: tuple[str, ...]
    setup: tuple[Manifest, ...]
    steps: tuple[Step, ...]
    environment: Mapping[str, str] = {}
    service_account: str | None = None
    nodes: int = 3
    images: tuple[Rule, ...] = ()
    directory: str | None = None
    replaces: tuple[str, ...] = ()
    """What runs during the setup only, since the command stands in for it: kube-scheduler, kube-controller-manager, or
    controllers by their names in `--controllers`."""
    configuration: str = ""
    """A scheduler's configuration as JSON: the file that `{configuration}` names. It may contain `{kubeconfig}`."""
    surroundings: Surroundings | None = None
    """The network and stubs of its pod, if the system supports pods. A component of the control plane has none."""
    named_release: str | None = None
    """The release that the user has selected."""
    needs: tuple[str, ...] | None = None
    """If these built-in controllers suffice, the others stay off and Events are not stored, which saves time."""
    minor: int | None = None
    """The minor version of a real component, whose API server the cluster imitates. In an upgrade it is the older one."""
    older: tuple[str, ...] = ()
    """The command of an earlier version, with which the tests of the fault `upgrade` begin."""
    script: str = ""
    """The name of the script whose actions are the steps, if any (control_plane/scripts.py)."""
    container: OwnContainer | None = None
    flags_for_cuts: tuple[str, ...] = ()
    """Further arguments in the tests that wait for a lock to expire. They shorten its duration."""
    overrides_lease: bool = False
    """Whether kubeproof has added a flag with the duration of its Lease, so that the tests do not show its own."""

    @property
    def release(self) -> Release:
        """The release of the cluster around it."""
        return choose_release(self.named_release).model

    @property
    def namespace(self) -> str:
        """The namespace of its service account."""
        return (self.service_account or "default").partition("/")[0]

    @property
    def title(self) -> str:
        """Its name in messages and reports."""
        if not self.replaces:
            return THE_OPERATOR
        return "the scheduler" if set(self.replaces) == {SCHEDULER} else "the controller manager"


class Point(NamedTuple):
    """A write of the operator that changes an object, or any request of it, named so that it is the same one in another run.

    `step` is 0 before the first step. `resource` includes a subresource. `name` includes the namespace, and ends in * where the
    API server has generated it; ANY_NAME matches all names. `number` counts such writes, or requests, within the step, from 1.
    """

    step: int
    verb: str
    resource: str
    name: str
    number: int

    def __str__(self) -> str:
        return f"{self.step} {self.verb} {self.resource} {self.name} #{self.number}"


class Fault(NamedTuple):
    """A fault, and where it happens. Its text is a unique name.

    The fields that apply depend on the kind:

    - The kinds in AT_WRITES and AT_REQUESTS have a `point`. `next-step` joins two steps, so its `span` is 2.
    - `hold` (the watches of `resource` stall), `expire` (all watches miss their events and end with 410) and `down` (the
      operator does not run) last for `span` steps from `step` on.
    - `stale-restart` follows `step`. The API server has observed only the first `changes` of `resource`, not counting status
      updates. With `with_status`, it has also observed the status updates that followed them.
    - A `fail-read` that `is_at_restart` hits a second start of the operator, before the first step.
    - `upgrade` ends the older version after the write at its `point`, or without one once `step` has converged.
    - `freeze` pauses the idle leader before `step`. It resumes when the cluster has been idle `rest` times, or for 0 at the end
      of the step. Its watch of `resource` is the last to catch up.
    - The kinds in CUTS start before `step`, which is taken when the leader's lock has expired. A standby then takes over,
      and before the next step the leadership returns.
    - `standby` lasts for the whole test, and its `step` is 0.
    - `handover` sends SIGTERM to the leader: while the write at its `point` is in flight, or without one before `step`.
      If it `is_evicted`, its Pod is not deleted.
    - `replicas` has no fault but the `peers` of its test, and its `step` is 0.
    - `edit-child` and `delete-child` (of a `resource`) and `resync` follow `step`. `reuse-name`, `foreground` and
      `delete-namespace` take its place.

    The events that `hold` or `lag` has held back are delivered one by one, or together if `is_batch` is set.
    """

    kind: FaultKind
    step: int
    point: Point | None = None
    resource: str = ""
    span: int = 1
    changes: int = 0
    with_status: bool = False
    rest: int = 0
    is_batch: bool = False
    is_at_restart: bool = False
    is_evicted: bool = False

    def __str__(self) -> str:
        if self.is_evicted:
            return f"{self._replace(is_evicted=False)}, evicted"
        if self.is_at_restart:
            return f"{self._replace(is_at_restart=False)}, at a restart"
        if self.is_batch:
            return f"{self._replace(is_batch=False)}, in one batch"
        if self.point:
            return f"{self.kind} {self.point}"
        if self.kind in ("standby", "replicas"):
            return self.kind
        if self.kind == "freeze":
            until = f" until rest {self.rest}" if self.rest else ""
            behind = f", behind in {self.resource}" if self.resource else ""
            return f"{self.kind} {self.step}{until}{behind}"
        steps = str(self.step) if self.span == 1 else f"{self.step}-{self.step + self.span - 1}"
        version = ""
        if self.kind == "stale-restart":
            version = f"@{self.changes}+" if self.with_status else f"@{self.changes}"
        return " ".join(filter(None, (self.kind, steps, self.resource, version)))


class OperatorTest(NamedTuple):
    """One run of the steps.

    `seed` decides uids and generated names. A state that is not known to be the expected one counts as converged when nothing
    has changed for `patience_s`. `startup` is that of an earlier record: the test begins as soon as the operator is that far.
    """

    faults: tuple[Fault, ...] = ()
    order: Order = "forward"
    seed: int = 0
    patience_s: float = 5.0
    startup: frozenset[str] = frozenset()
    timer_s: float = 0.0
    """The longest time for which the operator delays its reaction to an event, as the Job controller does to batch them."""
    retry_s: float = 0.0
    """If longer than the patience, how long an unexpected state waits for the retry of a failed request."""
    survives_exits: bool = False
    """Whether an operator that exits after a fault is restarted. Otherwise that ends the test."""
    replicas: int = 1
    """How many run from the first step on. All but the leader are standbys."""
    overlaps: bool = False
    """Whether an upgrade starts the new version while the older one is leader."""
    lag_s: float = 0.0
    """If the first fault is a lasting lag, how long that goes on after the operator has become silent (timing/lags.py)."""
    peers: int = 0
    """How many further replicas of a program without an election are active from the first step on."""
    omitted: str | None = None
    """In a control run, the name of the objects whose steps are not taken (allocations.py)."""
    denied_steps: frozenset[int] = frozenset()
    """The optional steps that a webhook has denied in a run without faults."""

    @property
    def has_rivals(self) -> bool:
        """Whether it is about replicas that run concurrently, or that lose their lock."""
        return self.replicas + self.peers > 1 or self.overlaps or self.has_fault(*PAUSES, *OF_LEADERSHIP)

    def has_fault(self, *kinds: FaultKind) -> bool:
        """Whether it has a fault of one of these kinds."""
        return any(fault.kind in kinds for fault in self.faults)

    def name_replica(self, replica: int, title: str) -> str:
        """Return a replica's name in messages. It needs a number only if it has rivals."""
        return f"replica {replica}" if self.has_rivals else title
