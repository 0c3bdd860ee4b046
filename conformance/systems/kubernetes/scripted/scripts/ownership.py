"""Scripts that test cascading deletion: the garbage collector, the namespace controller and the token controller.

Owners are deleted with each propagation policy, replaced by an object of the same name, or held by finalizers, while watches
lag and requests fail. Secrets and ConfigMaps serve as plain owners and dependents. Each function in SCRIPTS builds one test
case (../script.py) for the rules of rules/ownership.py.
"""

from collections.abc import Sequence
from random import Random

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, uid
from kubeproof.conformance.systems.kubernetes.objects.fields import name as name_of
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.rules import ownership
from kubeproof.conformance.systems.kubernetes.rules.autoscalers import WEB
from kubeproof.conformance.systems.kubernetes.rules.conduct import BYSTANDER, CONDUCT, what_is_foreign_stays
from kubeproof.conformance.systems.kubernetes.rules.rule import Rule
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    CLUSTER_ROLES,
    HOLD,
    claim_spec,
    namespace,
    new_image,
    node,
    nth_pod,
    owner,
    pod,
    remove,
    template,
    workload,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Action,
    Converge,
    Delay,
    Fail,
    Script,
    Send,
    Wait,
    create,
    delete,
    patch,
    racing,
    send,
    together,
)
from kubeproof.conformance.systems.kubernetes.scripted.walks import walk
from kubeproof.conformance.systems.kubernetes.scripted.watches import EXPIRE
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.requests import (
    CONFIG_MAPS,
    CRON_JOBS,
    DAEMON_SETS,
    DEFINITIONS,
    DEPLOYMENTS,
    JOBS,
    NAMESPACES,
    PERSISTENT_VOLUME_CLAIMS,
    PODS,
    REPLICA_SETS,
    SECRETS,
    SERVICE_ACCOUNTS,
    STATEFUL_SETS,
    Resource,
)
from kubeproof.impl.controllers.bugs import AS_RELEASED, Bugs
from kubeproof.impl.controllers.cron_job import cron_job
from kubeproof.impl.controllers.daemon_set import DAEMON_SET
from kubeproof.impl.controllers.deployment import DEPLOYMENT
from kubeproof.impl.controllers.ephemeral_volume import EPHEMERAL_VOLUME
from kubeproof.impl.controllers.garbage_collector import garbage_collector
from kubeproof.impl.controllers.job import JOB
from kubeproof.impl.controllers.namespace import namespace as namespace_controller
from kubeproof.impl.controllers.options import DEFAULT as OPTIONS
from kubeproof.impl.controllers.replica_set import replica_set
from kubeproof.impl.controllers.role_aggregation import ROLE_AGGREGATION
from kubeproof.impl.controllers.root_certificates import root_certificates
from kubeproof.impl.controllers.service_account import SERVICE_ACCOUNT
from kubeproof.impl.controllers.stateful_set import stateful_set
from kubeproof.impl.controllers.tokens import tokens

COLLECTOR_RULES = ownership.owned_objects_stay, ownership.references_stay, ownership.garbage_is_collected
NAMESPACE_RULES = (
    ownership.only_deleted_namespaces_are_emptied,
    ownership.pods_leave_namespaces_first,
    ownership.namespaces_end_empty,
)
GADGETS = Resource("/apis/example.org/v1", "gadgets")


def define_custom_kind(kind: str) -> Send:
    """Return the creation of a custom kind that is established."""
    names = {"plural": f"{kind.lower()}s", "kind": kind}
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}
    spec = {"group": "example.org", "scope": "Namespaced", "names": names, "versions": [version]}
    status = {"acceptedNames": names, "conditions": [{"type": "Established", "status": "True"}]}
    name = f"{names['plural']}.example.org"
    return together(create(DEFINITIONS, name, spec=spec), patch(DEFINITIONS, name, status=status))


def _make_owner_references(*secrets: str, blocks: bool = False) -> Object:
    return {"ownerReferences": [owner(SECRETS, "Secret", name, blockOwnerDeletion=blocks) for name in secrets]}


def make_small_collector() -> Controller:
    """Return a garbage collector that watches only Secrets, ConfigMaps and custom kinds, and so starts quickly."""
    collector = garbage_collector(AS_RELEASED)
    watches = tuple([watched for watched in collector.watches if watched.resource in (SECRETS, CONFIG_MAPS, DEFINITIONS)])
    return collector._replace(watches=watches)


def _make_collector_script(rules: Sequence[Rule], setup: Sequence[Action], *actions: Action) -> Script:
    return Script(rules, setup, [*actions, Converge(1)], [make_small_collector()])


def two_owners() -> Script:
    """An object loses its two owners one after the other. Another gets a new owner just as its only one is deleted."""
    setup = *(create(SECRETS, name) for name in "abc"), create(CONFIG_MAPS, "shared", metadata=_make_owner_references("a", "b"))
    return _make_collector_script(
        COLLECTOR_RULES,
        [*setup, create(CONFIG_MAPS, "moved", metadata=_make_owner_references("c"))],
        delete(SECRETS, "a"),
        together(delete(SECRETS, "b"), create(SECRETS, "b")),
        together(create(SECRETS, "new"), create(CONFIG_MAPS, "young", metadata=_make_owner_references("new"))),
        delete(SECRETS, "c"),
        racing(patch(CONFIG_MAPS, "moved", metadata=_make_owner_references("new"))),
    )


def propagation() -> Script:
    """One owner orphans its dependents. Another is deleted in the foreground, and waits for a dependent with a finalizer."""
    setup = [
        *(create(SECRETS, name) for name in ("parent", "front", "other")),
        create(CONFIG_MAPS, "child", metadata=_make_owner_references("parent")),
        create(CONFIG_MAPS, "shared", metadata=_make_owner_references("parent", "other")),
        create(CONFIG_MAPS, "slow", metadata=_make_owner_references("front", blocks=True) | HOLD),
        create(CONFIG_MAPS, "quick", metadata=_make_owner_references("front")),
    ]
    return _make_collector_script(
        [*COLLECTOR_RULES, ownership.owners_wait_for_dependents],
        setup,
        delete(SECRETS, "parent", propagationPolicy="Orphan"),
        racing(patch(CONFIG_MAPS, "child", metadata={"labels": WEB})),
        delete(SECRETS, "front", propagationPolicy="Foreground"),
        patch(CONFIG_MAPS, "slow", metadata={"finalizers": None}),
    )


def strange_owners() -> Script:
    """Objects have owners of an unknown kind, or of one that the collector does not watch. Their other owner is deleted."""
    unknown = {"apiVersion": "example.com/v1", "kind": "Widget", "name": "widget", "uid": "widget"}
    secret = owner(SECRETS, "Secret", "a")
    unwatched = owner(SERVICE_ACCOUNTS, "ServiceAccount", "default")
    shared = [
        create(CONFIG_MAPS, "unknown", metadata={"ownerReferences": [secret, unknown]} | BYSTANDER),
        create(CONFIG_MAPS, "unwatched", metadata={"ownerReferences": [secret, unwatched]}),
    ]
    setup = ACCOUNT, create(SECRETS, "a"), create(CONFIG_MAPS, "own", metadata=_make_owner_references("a"))
    return _make_collector_script([*COLLECTOR_RULES[:2], what_is_foreign_stays], setup, *shared, delete(SECRETS, "a"))


def misplaced_owner() -> Script:
    """An object of the whole cluster names an owner in a namespace. The collector cannot look that up, so the object stays."""
    role = create(CLUSTER_ROLES, "owned", metadata=_make_owner_references("a") | BYSTANDER)
    setup = create(SECRETS, "a"), create(SECRETS, "b"), create(CONFIG_MAPS, "garbage", metadata=_make_owner_references("b"))
    rules = ownership.owned_objects_stay, what_is_foreign_stays
    return Script(rules, setup, [role, delete(SECRETS, "b"), Converge(1)], [garbage_collector(AS_RELEASED)])


def deleted_workloads() -> Script:
    """A finalizer keeps a deleted workload of each kind. They lose their pods, one gets another image, and a schedule is due."""
    once: Object = {"template": template(restartPolicy="Never") | {"metadata": {}}}
    workloads = {
        **{resource: workload(resource) for resource in (DEPLOYMENTS, REPLICA_SETS, STATEFUL_SETS, DAEMON_SETS)},
        JOBS: create(JOBS, "web", spec=once),
        CRON_JOBS: create(CRON_JOBS, "web", spec={"schedule": "* * * * *", "jobTemplate": {"spec": once}}),
    }
    deletions = [
        together(patch(resource, "web", metadata=HOLD), delete(resource, "web", propagationPolicy="Background"))
        for resource in workloads
    ]
    losses = [remove(nth_pod(number)) for number in reversed(range(5))]
    actions = *workloads.values(), *deletions, together(*losses), new_image(DEPLOYMENTS, "app:2"), Wait(61)
    controllers = DEPLOYMENT, replica_set(AS_RELEASED), stateful_set(AS_RELEASED), DAEMON_SET, JOB, cron_job(OPTIONS.time_zones)
    return Script([ownership.deleted_owners_create_nothing], [ACCOUNT, node("a")], actions, controllers)


def reused_namespace() -> Script:
    """A deleted namespace is finalized by hand and created again. Another has a finalizer that its controller does not know."""
    finalize = send("PUT", NAMESPACES, "reused", {"metadata": {"name": "reused"}, "spec": {"finalizers": []}}, "/finalize")
    setup = create(NAMESPACES, "reused"), create(NAMESPACES, "held", spec=HOLD), create(SECRETS, "held/secret")
    actions = (
        delete(NAMESPACES, "reused"),
        together(finalize, create(NAMESPACES, "reused"), create(SECRETS, "reused/secret")),
        delete(NAMESPACES, "held"),
        Wait(6),
    )
    rules = ownership.only_deleted_namespaces_are_emptied, ownership.foreign_finalizers_stay
    return Script(rules, setup, actions, [namespace_controller(AS_RELEASED)])


def namespaces() -> Script:
    """A namespace is deleted, in which a pod takes time to end and a finalizer holds a Secret. Another namespace stays."""
    setup = [create(NAMESPACES, "old"), pod("old/slow", nodeName="a"), create(SECRETS, "old/held", metadata=HOLD), pod("stays")]
    released = patch(SECRETS, "old/held", metadata={"finalizers": None})
    actions = delete(NAMESPACES, "old"), Wait(6), remove("old/slow"), Wait(17), released, Converge(30)
    rules = *NAMESPACE_RULES, ownership.namespaces_are_furnished, ownership.remaining_objects_shown
    others = SERVICE_ACCOUNT, root_certificates(OPTIONS)
    fixed = Script(rules, setup, actions, [namespace_controller(Bugs()), *others], disturbed=("pods", "secrets"))
    return fixed.as_released([ownership.remaining_objects_shown], controllers=[namespace_controller(AS_RELEASED), *others])


def _create_token(name: str, account: str) -> Send:
    metadata = {"annotations": {"kubernetes.io/service-account.name": account}}
    return create(SECRETS, name, metadata=metadata, type="kubernetes.io/service-account-token")


def accounts() -> Script:
    """Service accounts come and go with their tokens, and roles join and leave an aggregated one."""

    def role(name: str, labels: Object) -> Send:
        return create(
            CLUSTER_ROLES, name, metadata={"labels": labels}, rules=[{"apiGroups": [""], "resources": [name], "verbs": ["get"]}]
        )

    bot = create(SERVICE_ACCOUNTS, "bot")
    setup = (
        ACCOUNT,
        _create_token("kept", "default"),
        create(CLUSTER_ROLES, "all", aggregationRule={"clusterRoleSelectors": [{"matchLabels": WEB}]}),
    )
    actions = [
        *(
            together(bot, _create_token("first", "bot")),
            together(delete(SERVICE_ACCOUNTS, "bot"), bot, _create_token("second", "bot")),
        ),
        *(together(role("pods", WEB), role("nodes", WEB), role("secrets", {})), delete(CLUSTER_ROLES, "nodes"), Converge(1)),
    ]
    rules = ownership.tokens_stay, ownership.roles_aggregate_what_they_select
    return Script(rules, setup, actions, [tokens(OPTIONS, AS_RELEASED), ROLE_AGGREGATION])


def default_account() -> Script:
    """A Secret is observed before its account, another one has no account, and the default account is deleted."""
    actions = [
        Delay(["serviceaccounts"]),
        together(create(SERVICE_ACCOUNTS, "bot"), _create_token("early", "bot")),
        Converge(1),
        together(delete(SECRETS, "early"), _create_token("stray", "nobody")),
        delete(SERVICE_ACCOUNTS, "default"),
        Converge(1),
    ]
    setup = [_create_token("old", "default")]
    return Script([ownership.tokens_stay], setup, actions, [SERVICE_ACCOUNT, tokens(OPTIONS, AS_RELEASED)])


def collector_walk() -> Script:
    """Objects get owners and finalizers, and are deleted in each way and created again, while watches lag and requests fail."""
    resources = {"Secret": SECRETS, "ConfigMap": CONFIG_MAPS, "Gadget": GADGETS}

    def list_objects(history: History) -> list[Object]:
        return [value for resource in resources.values() for value in history.objects.all(resource.plural)]

    def draw_references(history: History, random: Random) -> Object:
        chosen = random.sample(list_objects(history), min(len(list_objects(history)), random.choice((0, 1, 1, 1, 2, 2))))
        found = [
            {"apiVersion": target["apiVersion"], "kind": target["kind"], "name": name_of(target), "uid": uid(target)}
            for target in chosen
        ]
        return {"ownerReferences": [one | {"blockOwnerDeletion": random.random() < 0.7} for one in found]}

    def create_some(history: History, random: Random) -> Send:
        kind = random.choice([*resources])
        held = random.choice(({}, {}, {}, HOLD, HOLD, {"finalizers": ["orphan"]}))
        type_ = {"apiVersion": "example.org/v1", "kind": kind} if kind == "Gadget" else {}
        free = [name for name in "abcd" if not history.objects.get(resources[kind].plural, name)]
        return create(resources[kind], random.choice(free or ["a"]), metadata=draw_references(history, random) | held, **type_)

    def change_some(history: History, random: Random) -> Send:
        if not list_objects(history):
            return together()
        value = random.choice(list_objects(history))
        resource = resources[value["kind"]]
        object_name = name_of(value)
        deletions = [
            delete(resource, object_name, propagationPolicy=policy)
            for policy in ("Background", "Foreground", "Foreground", "Orphan")
        ]
        if "deletionTimestamp" in value["metadata"]:
            left = [one for one in value["metadata"]["finalizers"] if one not in HOLD["finalizers"]]
            return patch(resource, object_name, metadata={"finalizers": left})
        return random.choice([*deletions, *[patch(resource, object_name, metadata=draw_references(history, random))] * 2])

    faults = (
        None,
        Delay(["secrets"]),
        None,
        Delay(["configmaps"], EXPIRE),
        None,
        Delay(["gadgets"]),
        Fail("PATCH", "secrets"),
        Fail("GET", "secrets"),
    )
    rules = *CONDUCT, *COLLECTOR_RULES, ownership.owners_wait_for_dependents, ownership.deletions_propagate
    return _make_collector_script(
        rules,
        [define_custom_kind("Gadget")],
        *walk(50, (create_some, create_some, change_some, change_some, change_some), faults),
    )


def generations() -> Script:
    """Owners with grandchildren and custom dependents are deleted in each way. Others are replaced unobserved."""

    def gadget(name: str, metadata: Object) -> Send:
        return create(GADGETS, name, apiVersion="example.org/v1", kind="Gadget", metadata=metadata)

    setup = [
        *(define_custom_kind("Gadget"), *[create(SECRETS, name) for name in ("front", "back", "parent", "replaced", "former")]),
        create(SECRETS, "middle", metadata=_make_owner_references("front", blocks=True)),
        gadget("leaf", _make_owner_references("middle", blocks=True) | HOLD),
        create(SECRETS, "orphaning", metadata=_make_owner_references("back") | {"finalizers": ["orphan"]}),
        *(
            create(CONFIG_MAPS, "orphan", metadata=_make_owner_references("orphaning")),
            gadget("child", _make_owner_references("parent")),
        ),
        *(
            create(CONFIG_MAPS, "moved", metadata=_make_owner_references("former")),
            create(CONFIG_MAPS, "old", metadata=_make_owner_references("replaced")),
        ),
        *(
            create(SECRETS, "patient"),
            create(CONFIG_MAPS, "slow", metadata=_make_owner_references("patient", "front", blocks=True) | HOLD),
        ),
        delete(CONFIG_MAPS, "slow"),
    ]
    actions = [
        delete(SECRETS, "patient", propagationPolicy="Foreground"),
        *(define_custom_kind("Gizmo"), delete(SECRETS, "front", propagationPolicy="Foreground"), delete(SECRETS, "back")),
        *(Fail("PATCH", "gadgets"), delete(SECRETS, "parent", propagationPolicy="Orphan"), Converge(5)),
        *(Delay(["secrets"]), delete(SECRETS, "replaced"), create(SECRETS, "replaced"), Fail("GET", "secrets")),
        *(create(CONFIG_MAPS, "young", metadata=_make_owner_references("replaced")), Fail(), Wait(2), Converge(5)),
        *(Delay(["configmaps"]), patch(CONFIG_MAPS, "moved", metadata={"ownerReferences": None}), delete(SECRETS, "former")),
    ]
    rules = *CONDUCT, *COLLECTOR_RULES, ownership.owners_wait_for_dependents, ownership.deletions_propagate
    return _make_collector_script(rules, setup, *actions)


def lingering_namespace() -> Script:
    """A pod outstays its grace period in a deleted namespace. Then lists, deletions and discovery fail for a while."""
    setup = [namespace("old"), pod("old/slow", nodeName="a"), create(SECRETS, "old/secret"), create(CONFIG_MAPS, "old/map")]
    setup += [workload(DEPLOYMENTS, "old/web"), create(SECRETS, "secret", metadata=BYSTANDER)]
    actions = [
        *(delete(NAMESPACES, "old"), Wait(60), Fail("GET", ""), remove("old/slow"), Wait(30)),
        *(Fail("GET", "configmaps"), Wait(60), Fail("DELETE", "secrets"), Wait(120), Converge(1000)),
    ]
    rules = *CONDUCT, *NAMESPACE_RULES
    return Script(rules, setup, actions, [namespace_controller(AS_RELEASED)])


def lookalikes() -> Script:
    """Secrets and a claim resemble tokens and the claim of an ephemeral volume. A token's account is observed late."""
    volumes = [{"name": "tmp", "ephemeral": {"volumeClaimTemplate": {"spec": claim_spec()}}}]

    def secret(name: str, type_: str, **annotations: str) -> Send:
        return create(
            SECRETS, name, metadata={"annotations": {"kubernetes.io/service-account.name": "bot"} | annotations}, type=type_
        )

    token = "kubernetes.io/service-account-token"
    setup = ACCOUNT, namespace("other"), create(PERSISTENT_VOLUME_CLAIMS, "taken-tmp", metadata=BYSTANDER, spec=claim_spec())
    actions = [
        *(secret("plain", "Opaque", **BYSTANDER["annotations"]), pod("taken", volumes=volumes), pod("own", volumes=volumes)),
        together(pod("leaving", volumes=volumes, nodeName="a"), delete(PODS, "leaving")),
        Delay(["serviceaccounts"]),
        Fail("GET", "serviceaccounts"),
        create(SERVICE_ACCOUNTS, "bot"),
        secret("token", token),
        Converge(5),
        create(SERVICE_ACCOUNTS, "other/bot"),
        delete(SERVICE_ACCOUNTS, "other/bot"),
        delete(SERVICE_ACCOUNTS, "bot"),
        Converge(5),
    ]
    rules = *CONDUCT, ownership.tokens_stay, ownership.ephemeral_claims_go_with_their_pod
    return Script(rules, setup, actions, [tokens(OPTIONS, AS_RELEASED), EPHEMERAL_VOLUME])


SCRIPTS = (
    *(two_owners, propagation, strange_owners, misplaced_owner, deleted_workloads, reused_namespace),
    *(namespaces, accounts, default_account, collector_walk, lingering_namespace, lookalikes, generations),
)
