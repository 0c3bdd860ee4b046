"""Scripts that test the Deployment controller: rollouts that succeed, get stuck, or are scaled or paused meanwhile.

Each function in SCRIPTS builds one test case (../script.py) for the rules of rules/replicas.py, such as maxSurge and
maxUnavailable. The ReplicaSet controller and a kubelet run too. The name of an image, such as "unready", tells the simulated
kubelet how its pods behave.
"""

from collections.abc import Sequence
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.fields import controller, name
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.rules import replicas
from kubeproof.conformance.systems.kubernetes.rules.conduct import writes_are_conditional
from kubeproof.conformance.systems.kubernetes.rules.rule import Rule
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    new_image,
    owner,
    pod,
    remove,
    scale,
    template,
    workload,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Action,
    Change,
    Converge,
    Decide,
    Delay,
    Fail,
    Script,
    Send,
    Wait,
    create,
    delete,
    patch,
    together,
)
from kubeproof.conformance.systems.kubernetes.scripted.scripts.replica_sets import create_empty_set
from kubeproof.impl.client.requests import DEPLOYMENTS, PODS, REPLICA_SETS
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.deployment import DEPLOYMENT
from kubeproof.impl.controllers.events import with_events
from kubeproof.impl.controllers.replica_set import replica_set

ROLLING = replicas.surge_is_kept, replicas.enough_stay_available, replicas.rollouts_complete
PAUSE, RESUME = (patch(DEPLOYMENTS, "web", spec={"paused": value}) for value in (True, False))


def _make_script(rules: Sequence[Rule], *actions: Action, **spec: Any) -> Script:
    controllers = with_events(DEPLOYMENT), replica_set(AS_RELEASED)
    setup = ACCOUNT, workload(DEPLOYMENTS, **spec)
    return Script(rules, setup, [*actions, Converge(1)], controllers, kubelets="a", disturbed=("replicasets", "pods"))


def _make_strategy(surge: int | str, unavailable: int | str) -> dict[str, Any]:
    return {"rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}}


def rolling_update() -> Script:
    """Three pods get another image during a pause. The limits are percentages: one more may exist, and none be unavailable."""
    rules = *ROLLING, replicas.history_is_cleaned_up_safely, replicas.paused_rollouts_rest
    actions = together(PAUSE, new_image(DEPLOYMENTS, "app:2")), RESUME
    return _make_script(rules, *actions, replicas=3, strategy=_make_strategy("25%", "25%"), revisionHistoryLimit=0)


def short_rollout() -> Script:
    """The one pod of a Deployment gets another image. That takes so few writes that each of them can be observed late."""
    return _make_script(ROLLING, new_image(DEPLOYMENTS, "app:2"), Wait(1), replicas=1, revisionHistoryLimit=0)


def stuck_rollout() -> Script:
    """The new pods of a Deployment never become ready. It is scaled down meanwhile, passes its deadline, and is rolled back."""
    actions = new_image(DEPLOYMENTS, "unready"), scale(DEPLOYMENTS, 3), Wait(11), new_image(DEPLOYMENTS, "app")
    return _make_script(ROLLING, *actions, replicas=4, strategy=_make_strategy(1, 1), progressDeadlineSeconds=10)


def slow_rollout() -> Script:
    """Pods count only after minReadySeconds. No pod more may exist, and the percentage of unavailable ones is less than a pod."""
    actions = Converge(6), new_image(DEPLOYMENTS, "app:2"), Wait(20)
    return _make_script(ROLLING, *actions, replicas=3, strategy=_make_strategy(0, "10%"), minReadySeconds=5)


def longer_wait() -> Script:
    """A Deployment gets minReadySeconds, which starts no rollout. Its ReplicaSet must have that when it is enlarged."""
    actions = patch(DEPLOYMENTS, "web", spec={"minReadySeconds": 5}), Converge(1), scale(DEPLOYMENTS, 2), Wait(10)
    rules = replicas.new_pods_wait_as_specified, replicas.rollouts_complete, writes_are_conditional
    return _make_script(rules, *actions, replicas=1)


def recreation() -> Script:
    """A Deployment with the strategy Recreate gets another image while its pods are slow to end, shrinks, and is rolled back."""
    rules = replicas.recreated_after_the_end, replicas.rollouts_complete
    slow = template("stays", terminationGracePeriodSeconds=5)
    release = Change("the machine ends the old containers", _end_containers)
    update = new_image(DEPLOYMENTS, "app:2"), Wait(10), release, Converge(10)
    shrink = scale(DEPLOYMENTS, 1), Converge(2)
    roll_back = new_image(DEPLOYMENTS, "stays"), Wait(2)
    return _make_script(rules, *update, *shrink, *roll_back, replicas=2, strategy={"type": "Recreate"}, template=slow)


def _end_containers(history: History) -> None:
    for machine in history.machines.values():
        for running in machine.running(history.now):
            if running.is_stopping:
                machine.release(running.uid, history.now)


def unseen_old_pod() -> Script:
    """A Deployment with the strategy Recreate knows of a terminating old pod only by the status of its ReplicaSet.

    The script plays the ReplicaSet controller, as if that ran in another process: with a shared cache it would miss the pod too.
    """

    def report_replicas(count: int) -> Send:
        return patch(REPLICA_SETS, lambda objects: name(objects.all("replicasets")[0]), status={"replicas": count})

    def start_and_update(history: History) -> Send:
        reference = owner(REPLICA_SETS, "ReplicaSet", name(history.objects.all("replicasets")[0]), controller=True)
        old = pod("old", metadata={"ownerReferences": [reference]}, nodeName="a")
        return together(old, report_replicas(1), new_image(DEPLOYMENTS, "app:2"), delete(PODS, "old"))

    setup = ACCOUNT, workload(DEPLOYMENTS, replicas=1, strategy={"type": "Recreate"})
    actions = Delay(["pods"]), Decide(start_and_update), Converge(1), together(remove("old"), report_replicas(0)), Converge(1)
    return Script([replicas.recreated_after_the_end], setup, actions, [DEPLOYMENT])


def obstructed_rollout() -> Script:
    """The name of a Deployment's ReplicaSet is taken. Later it is paused while the pods of an old one cannot be deleted.

    At last it is rolled back, and finds the name taken by a restored ReplicaSet of its own that its informer has not observed.
    """

    def occupy_name(history: History) -> Send:
        set_name = name(history.objects.all("replicasets")[0])
        return together(delete(REPLICA_SETS, set_name), create_empty_set(set_name, "other", image="other"))

    def restore_and_roll_back(history: History) -> Send:
        deleted = [write.value for write in history.writes if write.kind == "replicasets" and write.deletes]
        old = [*filter(controller, deleted)][-1]
        metadata = {field: old["metadata"][field] for field in ("labels", "annotations", "ownerReferences")}
        again = create(REPLICA_SETS, name(old), metadata=metadata, spec=old["spec"] | {"replicas": 1})
        return together(again, new_image(DEPLOYMENTS, "app"))

    actions = (
        Decide(occupy_name),
        scale(DEPLOYMENTS, 1),
        Converge(5),
        Fail("DELETE", "pods"),
        new_image(DEPLOYMENTS, "app:2"),
        PAUSE,
        Wait(1),
        RESUME,
        Converge(60),
        Delay(["replicasets"]),
        Decide(restore_and_roll_back),
        Wait(1),
    )
    rules = *ROLLING, replicas.history_is_cleaned_up_safely
    return _make_script(rules, *actions, replicas=0, revisionHistoryLimit=0)


SCRIPTS = rolling_update, short_rollout, stuck_rollout, slow_rollout, longer_wait, recreation, unseen_old_pod, obstructed_rollout
