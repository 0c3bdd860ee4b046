"""Scripts in which only a periodic fallback, such as a flush, a poll or a resync, can do the work that is left.

Events usually come first, and so hide a fallback that no longer runs. Here no event follows the change that makes the work
possible. The scripts of wakeups.py already do this for most periodic passes. Each function in SCRIPTS builds one test case
(../script.py).
"""

from kubeproof.conformance.systems.kubernetes.objects.fields import HOSTNAME, REQUIRED
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.rules.autoscalers import WEB
from kubeproof.conformance.systems.kubernetes.rules.cloud import services_have_their_balancer
from kubeproof.conformance.systems.kubernetes.rules.identities import ordinals_are_complete
from kubeproof.conformance.systems.kubernetes.rules.ownership import garbage_is_collected
from kubeproof.conformance.systems.kubernetes.rules.placement import pods_that_fit_are_bound
from kubeproof.conformance.systems.kubernetes.rules.resyncs import resync_changes_nothing
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    claim,
    container,
    namespace,
    node,
    owner,
    pod,
    remove,
    report,
    uses,
    volume,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Change,
    Converge,
    Fail,
    Script,
    Send,
    Wait,
    create,
    delete,
    patch,
    together,
)
from kubeproof.conformance.systems.kubernetes.scripted.scripts.cloud import cloud_refuses
from kubeproof.conformance.systems.kubernetes.scripted.scripts.identities import stale_claim
from kubeproof.conformance.systems.kubernetes.scripted.scripts.ownership import GADGETS, define_custom_kind, make_small_collector
from kubeproof.impl.client.requests import NAMESPACES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, SECRETS, SERVICES
from kubeproof.impl.cloud import services
from kubeproof.impl.controllers.options import DEFAULT as OPTIONS
from kubeproof.impl.controllers.volume_binder import volume_binder
from kubeproof.impl.scheduler.bugs import NO_BUGS
from kubeproof.impl.scheduler.configuration import DEFAULT


def flushed_queue() -> Script:
    """A namespace gets the label that the affinity of a rejected pod selects. No hint knows that, so it waits for the flush."""
    term = {"topologyKey": HOSTNAME, "labelSelector": {"matchLabels": WEB}, "namespaceSelector": {"matchLabels": {"team": "a"}}}
    setup = ACCOUNT, namespace("other"), node("a"), pod("other/web", WEB, nodeName="a")
    actions = [
        pod("follower", affinity={"podAffinity": {REQUIRED: [term]}}),
        patch(NAMESPACES, "other", metadata={"labels": {"team": "a"}}),
        Converge(330),  # The release flushes every 30 s the pods that have waited for five minutes.
    ]
    return Script([pods_that_fit_are_bound], setup, actions, scheduler=DEFAULT, hazards=[resync_changes_nothing])


def doubtful_binding() -> Script:
    """A binding times out. A scheduler that keeps the pod assumed, unlike the release, repeats it when its clock ticks."""
    actions = Fail("POST", "pods/binding"), pod("web"), Converge(2)
    return Script([pods_that_fit_are_bound], [ACCOUNT, node("a")], actions, scheduler=DEFAULT, scheduler_bugs=NO_BUGS)


def resynced_claim() -> Script:
    """A StatefulSet misses the deletion of a stale claim, and stays a pod short until the manager's resync."""

    def skip_half_a_day(history: History) -> None:
        history.now += 12 * 60 * 60

    script = stale_claim()
    # A lag ends with the next action. If that were the skip, the resync would find a cache that is twelve hours old.
    skip = Wait(1), Change("twelve hours pass", skip_half_a_day)
    actions = [action for each in script.actions[:-1] for action in (skip if isinstance(each, Wait) else [each])]
    actions.append(Converge(5))  # A sync that has failed on a stale claim is repeated after a backoff.
    return Script([ordinals_are_complete], script.setup, actions, script.controllers)


def rediscovered_kind() -> Script:
    """The watch of a new custom kind fails at first. Its garbage is found by the next discovery."""
    owned = {"ownerReferences": [owner(SECRETS, "Secret", "owner")]}
    actions = [
        *(Fail("WATCH", "gadgets"), define_custom_kind("Gadget")),
        create(GADGETS, "garbage", apiVersion="example.org/v1", kind="Gadget", metadata=owned),
        *(delete(SECRETS, "owner"), Converge(31)),
    ]
    return Script([garbage_is_collected], [create(SECRETS, "owner")], actions, [make_small_collector()])


def polled_recyclers() -> Script:
    """A volume is recycled when its last pod is deleted, and another is freed meanwhile. The binder watches no pods."""
    setup = [ACCOUNT]
    for name in ("used", "freed"):
        setup += [volume(name, hostPath={"path": "/tmp"}, persistentVolumeReclaimPolicy="Recycle"), claim(name, volumeName=name)]

    def lose_claim(name: str) -> Send:
        return together(
            patch(PERSISTENT_VOLUME_CLAIMS, name, metadata={"finalizers": None}), delete(PERSISTENT_VOLUME_CLAIMS, name)
        )

    actions = [
        *(pod("web", volumes=uses("used")), lose_claim("used"), remove("web"), Wait(16)),
        *(report("recycler-for-used", "False", "Succeeded"), Wait(2)),
        *(lose_claim("freed"), patch(PERSISTENT_VOLUMES, "freed", spec={"claimRef": None}), Wait(2)),
        *(report("recycler-for-freed", "False", "Succeeded"), Converge(2)),
    ]
    return Script((), setup, actions, [volume_binder(OPTIONS)])


def resynced_balancer() -> Script:
    """The cloud refuses to delete a load balancer until the backoff is at its longest. The resync of Services comes earlier."""
    setup = node("a"), create(SERVICES, "web", spec={"type": "LoadBalancer", "ports": [{"port": 80}]})
    plain = patch(SERVICES, "web", spec={"type": "ClusterIP"})
    actions = cloud_refuses("EnsureLoadBalancerDeleted"), plain, Wait(320), cloud_refuses(), Converge(31)
    return Script([services_have_their_balancer], setup, actions, cloud_controllers=services.controllers)


def polled_containers() -> Script:
    """A deleted pod has containers that ignore all signals, and are then ended from outside. Another pod is deleted by force."""

    def end_containers(history: History) -> None:
        machine = history.machines["a"]
        for each in machine.running(history.now):
            machine.release(each.uid, history.now)

    setup = ACCOUNT, pod("stubborn", nodeName="a", containers=[container("stays")]), pod("forced", nodeName="a")
    actions = remove("forced"), delete(PODS, "stubborn"), Wait(35), Change("the containers exit", end_containers), Converge(11)
    return Script((), setup, actions, kubelets="a")


SCRIPTS = (
    *(flushed_queue, doubtful_binding, resynced_claim, rediscovered_kind),
    *(polled_recyclers, resynced_balancer, polled_containers),
)
