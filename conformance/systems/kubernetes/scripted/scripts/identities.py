"""Scripts that test the StatefulSet and DaemonSet controllers: scaling, rolling updates, partitions and claims.

Each function in SCRIPTS builds one test case (../script.py) for the rules of rules/identities.py. Where no kubelet runs, the
script plays its part with `report` and `remove`, and so controls when each pod becomes ready or vanishes. `as_released` marks a
rule that Kubernetes itself does not keep in that script.
"""

from collections.abc import Sequence
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.fields import name
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.rules import identities, placement
from kubeproof.conformance.systems.kubernetes.rules.conduct import BYSTANDER, CONDUCT
from kubeproof.conformance.systems.kubernetes.rules.resyncs import resync_changes_nothing
from kubeproof.conformance.systems.kubernetes.rules.rule import Rule
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    claim_spec,
    new_image,
    node,
    nth_pod,
    owner,
    remove,
    report,
    scale,
    taint,
    template,
    workload,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Action,
    Converge,
    Decide,
    Delay,
    Deliver,
    Fail,
    Script,
    Send,
    Wait,
    create,
    delete,
    patch,
    together,
)
from kubeproof.conformance.systems.kubernetes.scripted.scripts.scheduler import CORRECT
from kubeproof.impl.client.requests import (
    CONTROLLER_REVISIONS,
    DAEMON_SETS,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    SERVICE_ACCOUNTS,
    STATEFUL_SETS,
)
from kubeproof.impl.controllers.bugs import AS_RELEASED, Bugs
from kubeproof.impl.controllers.daemon_set import DAEMON_SET
from kubeproof.impl.controllers.events import with_events
from kubeproof.impl.controllers.fixes import Fixes
from kubeproof.impl.controllers.stateful_set import stateful_set as controller
from kubeproof.impl.controllers.volume_protection import CLAIM_PROTECTION

ORDER = identities.ordinals_start_in_order, identities.ordinals_end_in_order
RELABELLED = patch(NODES, "b", metadata={"labels": {"agent": None}})


def _create_stateful_set(**spec: Any) -> Send:
    claims = [{"metadata": {"name": "data"}, "spec": claim_spec()}]
    return workload(STATEFUL_SETS, serviceName="web", volumeClaimTemplates=claims, **spec)


def stateful_set() -> Script:
    """A StatefulSet grows and shrinks while a pod is not ready. The claims of surplus pods are to be deleted."""
    setup = (
        ACCOUNT,
        _create_stateful_set(replicas=1, persistentVolumeClaimRetentionPolicy={"whenScaled": "Delete"}),
        report("web-0"),
    )
    actions = [
        *(report("web-0", "False"), scale(STATEFUL_SETS, 3), report("web-0"), report("web-1"), report("web-2")),
        report("web-0", "False"),
        scale(STATEFUL_SETS, 1),
        report("web-0"),
        remove("web-2"),
        report("web-0", "False", "Failed"),
    ]
    rules = *ORDER, identities.claims_are_retained
    fixed = Script(rules, setup, actions, [with_events(controller(Bugs()))], disturbed=("pods", "statefulsets"))
    return fixed.as_released([identities.ordinals_start_in_order], controllers=[with_events(controller(AS_RELEASED))])


def partition() -> Script:
    """A StatefulSet is updated down to its partition, first to an image that is never ready. A pod below it is deleted."""
    setup = (
        ACCOUNT,
        _create_stateful_set(
            replicas=3, revisionHistoryLimit=0, updateStrategy={"type": "RollingUpdate", "rollingUpdate": {"partition": 1}}
        ),
    )
    actions = [new_image(STATEFUL_SETS, "unready"), Wait(2), together(new_image(STATEFUL_SETS, "app:2"), remove("web-2"))]
    actions += [Wait(2), remove("web-0")]
    rules = (
        *ORDER,
        identities.partitions_keep_their_template,
        identities.used_revisions_stay,
        identities.successors_keep_their_names,
    )
    return Script(rules, setup, actions, [controller(AS_RELEASED)], kubelets="a", disturbed=["pods"])


def parallel_update() -> Script:
    """A StatefulSet whose pods start in parallel is updated to an image that is never ready, two pods at a time."""
    strategy = {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": 2}}
    setup = ACCOUNT, workload(STATEFUL_SETS, replicas=4, podManagementPolicy="Parallel", updateStrategy=strategy)
    return Script(
        ORDER, setup, [new_image(STATEFUL_SETS, "unready"), Wait(2)], [controller(AS_RELEASED)], kubelets="a", disturbed=["pods"]
    )


def slow_ordinals() -> Script:
    """The pods of a StatefulSet count only after minReadySeconds. It is updated, then by a percentage, and then OnDelete."""

    def update(image: str, type_: str, rolling: object) -> Send:
        strategy = patch(STATEFUL_SETS, "web", spec={"updateStrategy": {"type": type_, "rollingUpdate": rolling}})
        return together(strategy, new_image(STATEFUL_SETS, image))

    actions = [
        *(workload(STATEFUL_SETS, replicas=3, minReadySeconds=5), Wait(16), new_image(STATEFUL_SETS, "app:2"), Wait(20)),
        *(update("app:3", "RollingUpdate", {"maxUnavailable": "50%"}), Wait(20), update("app:4", "OnDelete", None), Wait(2)),
    ]
    return Script(ORDER, [ACCOUNT], actions, [controller(AS_RELEASED)], kubelets="a")


def stateful_claims() -> Script:
    """Pods of a StatefulSet are missing while their claims are about to go. One claim has a further owner."""
    policy = {"whenScaled": "Delete", "whenDeleted": "Delete"}
    setup = ACCOUNT, _create_stateful_set(replicas=1, podManagementPolicy="Parallel", persistentVolumeClaimRetentionPolicy=policy)
    shared = {"ownerReferences": [owner(SERVICE_ACCOUNTS, "ServiceAccount", "default")]}
    actions = [
        *(scale(STATEFUL_SETS, 2), patch(PERSISTENT_VOLUME_CLAIMS, "data-web-1", metadata=shared), scale(STATEFUL_SETS, 1)),
        *(remove("web-1"), scale(STATEFUL_SETS, 2), delete(PERSISTENT_VOLUME_CLAIMS, "data-web-0"), remove("web-0")),
    ]
    rules = *ORDER, identities.claims_are_retained, identities.ordinals_keep_their_identity
    return Script(rules, setup, actions, [controller(AS_RELEASED)])


def stale_claim() -> Script:
    """A StatefulSet that deletes the claims of surplus pods is scaled down, and up again before the pod is removed."""
    policy = {"whenScaled": "Delete"}
    setup = (
        ACCOUNT,
        _create_stateful_set(replicas=2, persistentVolumeClaimRetentionPolicy=policy),
        report("web-0"),
        report("web-1"),
    )
    actions = [
        scale(STATEFUL_SETS, 1),
        scale(STATEFUL_SETS, 2),
        remove("web-1"),
        delete(PERSISTENT_VOLUME_CLAIMS, "data-web-1"),
        Wait(120),
        report("web-1"),
        Converge(),
    ]
    rules = identities.claims_are_retained, identities.ordinals_are_complete
    fixed = Script(rules, setup, actions, [controller(AS_RELEASED, Fixes(retries_stale_claims=True)), CLAIM_PROTECTION])
    return fixed.as_released([identities.ordinals_are_complete], controllers=[controller(AS_RELEASED), CLAIM_PROTECTION])


def unready_ordinals() -> Script:
    """One StatefulSet shrinks while two surplus pods are not ready. Another is updated while a pod below its partition is not."""
    strategy = {"type": "RollingUpdate", "rollingUpdate": {"partition": 1, "maxUnavailable": 1}}
    setup = [
        *(ACCOUNT, workload(STATEFUL_SETS, "db", replicas=3), *[report(f"db-{ordinal}") for ordinal in range(3)]),
        *(workload(STATEFUL_SETS, replicas=2, podManagementPolicy="Parallel", updateStrategy=strategy), report("web-1")),
    ]
    actions = [
        *(report("db-1", "False"), report("db-2", "False"), patch(STATEFUL_SETS, "db", spec={"replicas": 1}), report("db-1")),
        *(remove("db-2"), new_image(STATEFUL_SETS, "app:2"), report("web-0"), remove("web-1")),
    ]
    return Script(ORDER, setup, actions, [controller(AS_RELEASED)])


def revision_collision() -> Script:
    """The name that a StatefulSet wants for its revision is taken by the revision of another template."""

    def occupy_name(history: History) -> Send:
        revision_name = name(history.objects.all("controllerrevisions")[0])
        other = create(
            CONTROLLER_REVISIONS, revision_name, metadata=BYSTANDER, revision=1, data={"spec": {"template": template("other")}}
        )
        return together(delete(CONTROLLER_REVISIONS, revision_name), other)

    setup = ACCOUNT, workload(STATEFUL_SETS, replicas=0)
    actions = Decide(occupy_name), scale(STATEFUL_SETS, 1), Converge(5)
    return Script([*CONDUCT, identities.ordinals_keep_their_identity], setup, actions, [controller(AS_RELEASED)])


def _make_daemon_script(*actions: Action, more: Sequence[Rule] = (), ready_s: int = 0, **limits: int) -> Script:
    agents = {"agent": "yes"}
    nodes = [
        *(node(node_name, agents) for node_name in "abc"),
        node("plain"),
        node("closed", agents, taints=[{"key": "x", "effect": "NoSchedule"}]),
    ]
    pods = template(nodeName="", nodeSelector=agents)
    spec: dict[str, Any] = {"updateStrategy": {"rollingUpdate": limits}, "minReadySeconds": ready_s, "revisionHistoryLimit": 0}
    setup = ACCOUNT, *nodes, workload(DAEMON_SETS, template=pods, **spec), Wait(ready_s)
    rules = identities.one_daemon_per_node, identities.daemons_stay_available, placement.nodes_are_selected
    return Script(
        [*rules, *more], setup, actions, [DAEMON_SET], scheduler=CORRECT, kubelets="abc", disturbed=("daemonsets", "pods")
    )


def daemon_set() -> Script:
    """A DaemonSet runs on three of five nodes. One is closed, an update gets stuck, and one node no longer suits it."""
    actions = taint("a", "NoSchedule", "x"), new_image(DAEMON_SETS, "unready"), Wait(2), RELABELLED
    return _make_daemon_script(*actions, maxUnavailable=1)


def daemon_surge() -> Script:
    """A DaemonSet starts each new pod while the old one runs, first with an image that is never ready.

    If the controller observes the first new ControllerRevision late, it gives the second the same number. The event of an owned
    revision's creation wakes no DaemonSet (addHistory in pkg/controller/daemon), so only the next sync corrects that number.
    """
    actions = new_image(DAEMON_SETS, "unready"), new_image(DAEMON_SETS, "app:2"), Wait(5)
    return _make_daemon_script(*actions, ready_s=4, maxUnavailable=0, maxSurge=1)._replace(
        hazards_of_lags=[resync_changes_nothing],
        prevention="no setting; any change of the DaemonSet gives its latest ControllerRevision a number of its own",
    )


def slow_daemons() -> Script:
    """A DaemonSet with minReadySeconds is updated while one of its pods is new. Then a node is tainted, and one relabelled."""
    actions = remove(nth_pod(0)), new_image(DAEMON_SETS, "app:2"), Wait(20), taint("a", "NoExecute", "x"), RELABELLED, Converge(2)
    return _make_daemon_script(
        *actions, more=(identities.daemons_are_where_they_belong, identities.used_revisions_stay), ready_s=4, maxUnavailable=1
    )


def paused_daemons() -> Script:
    """A paused leader gives a node a second pod of a DaemonSet, or one of its former template. Its successor repairs that."""
    setup = ACCOUNT, node("a"), workload(DAEMON_SETS, template=template(nodeName=""))
    actions = node("b"), new_image(DAEMON_SETS, "app:2"), node("c"), Converge(2)
    return Script(
        [identities.suited_nodes_have_daemons, identities.daemons_are_where_they_belong],
        setup,
        actions,
        [DAEMON_SET],
        disturbed=("pods",),
        hazards=[identities.one_daemon_per_node],
        prevention="no setting; let the daemon tolerate a second copy for a short time",
    )


def stale_daemons() -> Script:
    """A DaemonSet's requests fail, and its informers deliver outdated states. It takes a former leader's pod for its own.

    From 1.36 on, that needs the feature gate StaleControllerConsistencyDaemonSet to be off, as it is here.
    """
    images = together(new_image(DAEMON_SETS, "app:2"), new_image(DAEMON_SETS, "app:3"))
    taints = together(taint("a", "NoSchedule", "x"), patch(NODES, "a", spec={"taints": None}))
    actions = [
        *(Delay(["daemonsets", "nodes"]), images, taints, Deliver("nodes"), Fail("DELETE", "pods"), Deliver("daemonsets")),
        *(Delay(()), Fail("POST", "pods"), Wait(3), Converge(30)),
        *(Delay(["pods"]), node("b"), node("c"), Deliver("pods"), Deliver("pods")),
        *(node("d"), remove(nth_pod(-1)), Deliver("pods"), Converge(30)),
    ]
    return paused_daemons()._replace(actions=actions, controllers=[DAEMON_SET._replace(consistent_in=())])


SCRIPTS = (
    *(stateful_set, partition, parallel_update, slow_ordinals, stateful_claims, stale_claim),
    *(daemon_set, daemon_surge, slow_daemons, paused_daemons, stale_daemons, unready_ordinals, revision_collision),
)
