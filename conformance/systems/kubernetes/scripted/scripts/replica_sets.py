"""Scripts that test the ReplicaSet and ReplicationController controllers: scaling, lost pods, and the adoption of orphans.

Each function in SCRIPTS builds one test case (../script.py) for the rules of rules/replicas.py. The explorer adds crashes,
errors and stale caches, under which a controller must still create and delete exactly the right number of pods. `replica_set`
is a good first script to read.
"""

from kubeproof.conformance.systems.kubernetes.rules import placement, replicas
from kubeproof.conformance.systems.kubernetes.rules.autoscalers import WEB
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    HOLD,
    container,
    node,
    nth_pod,
    owner,
    pod,
    remove,
    report,
    scale,
    template,
    workload,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Converge,
    Delay,
    Script,
    Send,
    delete,
    patch,
    racing,
    together,
)
from kubeproof.conformance.systems.kubernetes.scripted.scripts.scheduler import CORRECT
from kubeproof.impl.client.requests import PODS, REPLICA_SETS, REPLICATION_CONTROLLERS, SERVICE_ACCOUNTS
from kubeproof.impl.controllers.bugs import AS_RELEASED, Bugs
from kubeproof.impl.controllers.events import with_events
from kubeproof.impl.controllers.replica_set import replica_set as controller
from kubeproof.impl.controllers.replica_set import replication_controller

COUNTING_RULES = replicas.replicas_not_exceeded, replicas.only_surplus_is_deleted, replicas.replicas_are_reached


def create_empty_set(name: str, app: str, image: str = "app") -> Send:
    """Return the creation of a ReplicaSet without replicas, which selects the pods of an app."""
    labels = {"app": app}
    pods = template(image) | {"metadata": {"labels": labels}}
    return workload(REPLICA_SETS, name, replicas=0, selector={"matchLabels": labels}, template=pods)


def replica_set() -> Script:
    """A ReplicaSet with two pods grows to four, loses one, and shrinks to two."""
    setup = ACCOUNT, workload(REPLICA_SETS, replicas=2), report(nth_pod(0))
    actions = scale(REPLICA_SETS, 4), report(nth_pod(1), "False", "Failed"), scale(REPLICA_SETS, 2), Converge(1)
    return Script(COUNTING_RULES, setup, actions, [with_events(controller(AS_RELEASED))])


def adoption() -> Script:
    """A ReplicaSet meets an orphan, pods of others, and a pod that is taken away. Others are deleted while they adopt."""
    foreign = {"ownerReferences": [owner(SERVICE_ACCOUNTS, "ServiceAccount", "default", controller=True)]}
    others = create_empty_set("db", "db"), patch(REPLICA_SETS, "db", metadata=HOLD), create_empty_set("cache", "cache")
    setup = [
        ACCOUNT,
        pod("taken", WEB),
        workload(REPLICA_SETS, replicas=1),
        pod("foreign", WEB, foreign),
        pod("other", {"app": "other"}),
    ]
    actions = [
        *(scale(REPLICA_SETS, 0), racing(patch(PODS, "taken", metadata={"labels": {"app": "mine"}, "ownerReferences": None}))),
        *(pod("orphan", WEB), racing(patch(PODS, "orphan", metadata=foreign))),
        *(scale(REPLICA_SETS, 1), patch(PODS, nth_pod(-1), metadata={"labels": {"app": "released"}})),
        *(delete(REPLICA_SETS, "db"), pod("late", {"app": "db"})),
        *(
            together(delete(REPLICA_SETS, "cache"), create_empty_set("cache", "none")),
            pod("later", {"app": "cache"}),
            Converge(1),
        ),
    ]
    rules = *COUNTING_RULES, replicas.only_orphans_are_adopted, replicas.released_pods_stay
    fixed = Script(rules, [*setup, *others], actions, [controller(Bugs())])
    return fixed.as_released([replicas.released_pods_stay], controllers=[controller(AS_RELEASED)])


def contested_orphan() -> Script:
    """A user gives an orphan to another controller while a ReplicaSet adopts it."""
    foreign = {"ownerReferences": [owner(SERVICE_ACCOUNTS, "ServiceAccount", "default", controller=True)]}
    actions = pod("orphan", WEB), racing(patch(PODS, "orphan", metadata=foreign)), Converge(1)
    setup = ACCOUNT, workload(REPLICA_SETS, replicas=0)
    return Script([replicas.only_orphans_are_adopted], setup, actions, [controller(AS_RELEASED)])


def stale_owners() -> Script:
    """ReplicaSets are deleted or replaced while their watch lags. Only a fresh read keeps them from adopting new orphans."""
    setup = [ACCOUNT, *[create_empty_set(app, app) for app in ("web", "db", "cache")], patch(REPLICA_SETS, "db", metadata=HOLD)]
    actions = [
        Delay(["replicasets"]),
        *(delete(REPLICA_SETS, "db"), pod("late", {"app": "db"})),
        *(together(delete(REPLICA_SETS, "cache"), create_empty_set("cache", "none")), pod("later", {"app": "cache"})),
        *(pod("welcome", WEB), Converge(1)),
    ]
    return Script([replicas.only_orphans_are_adopted], setup, actions, [controller(AS_RELEASED)])


def scheduled_replicas() -> Script:
    """A ReplicaSet grows beyond what its nodes have capacity for, loses a pod, and shrinks."""
    pods = workload(REPLICA_SETS, replicas=1, template=template(nodeName="", containers=[container(cpu="2")]))
    setup = ACCOUNT, node("a", allocatable={"cpu": "3"}), node("b", allocatable={"cpu": "2"}), pods
    actions = scale(REPLICA_SETS, 3), remove(nth_pod(0)), scale(REPLICA_SETS, 2), Converge(1)
    rules = *COUNTING_RULES, placement.capacity_is_kept
    return Script(rules, setup, actions, [controller(AS_RELEASED)], scheduler=CORRECT, disturbed=("pods", "pods/binding"))


def replication() -> Script:
    """A ReplicationController grows and shrinks."""
    setup = ACCOUNT, workload(REPLICATION_CONTROLLERS, replicas=2, selector=WEB)
    actions = scale(REPLICATION_CONTROLLERS, 3), scale(REPLICATION_CONTROLLERS, 1), Converge(1)
    return Script(COUNTING_RULES, setup, actions, [replication_controller(AS_RELEASED)])


SCRIPTS = replica_set, adoption, contested_orphan, stale_owners, scheduled_replicas, replication
