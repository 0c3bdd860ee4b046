"""Worlds of the garbage collector and the token controller: a few owners and dependents, which are deleted in each way."""

from collections.abc import Sequence

from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.rules import ownership
from kubeproof.conformance.systems.kubernetes.scripted.objects import HOLD, metadata_of, owner
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Action,
    Converge,
    Delay,
    Fail,
    Script,
    Send,
    create,
    delete,
    patch,
    together,
)
from kubeproof.conformance.systems.kubernetes.scripted.scripts.api import make_preconditions
from kubeproof.conformance.systems.kubernetes.scripted.scripts.ownership import COLLECTOR_RULES, make_small_collector
from kubeproof.conformance.systems.kubernetes.scripted.worlds.drawing import Draw, Family
from kubeproof.impl.client.requests import CONFIG_MAPS, SECRETS, SERVICE_ACCOUNTS, Resource
from kubeproof.impl.controllers.bugs import Bugs
from kubeproof.impl.controllers.options import DEFAULT as OPTIONS
from kubeproof.impl.controllers.tokens import tokens

KINDS = {"a": (SECRETS, "Secret"), "b": (SECRETS, "Secret"), "c": (CONFIG_MAPS, "ConfigMap"), "d": (CONFIG_MAPS, "ConfigMap")}
"""The objects of a world. Each may be owned by those before it."""


def draw_deletion(draw: Draw, resource: Resource, name: str, **options: object) -> Send:
    """Return a deletion with any policy. Its preconditions are met when it is sent."""
    policies: list[Object] = [{"propagationPolicy": policy} for policy in ("Background", "Foreground", "Foreground", "Orphan")]
    conditions = [make_preconditions(resource, name, field) for field in ("uid", "resourceVersion")]
    policy = draw.one({}, *policies, {"orphanDependents": draw.chance(0.5)})
    return delete(resource, name, **policy, **draw.fields(0.3, preconditions=conditions), **options)


def _draw_collector(draw: Draw) -> Sequence[Action]:
    def draw_references(name: str) -> list[Object]:
        earlier = [other for other in KINDS if other < name]
        chosen = draw.sample(earlier, min(len(earlier), draw.one(0, 1, 1, 1, 2, 2)))
        references = [owner(*KINDS[other], other, **draw.fields(0.7, blockOwnerDeletion=(True, True, False))) for other in chosen]
        return [*[first | draw.fields(0.5, controller=[True]) for first in references[:1]], *references[1:]]

    def create_object(name: str) -> Send:
        # A finalizer of the collector on a live object only chooses the policy of its later deletion.
        held = draw.fields(0.45, finalizers=(HOLD["finalizers"], [ownership.FOREGROUND], [ownership.ORPHAN]))
        return create(KINDS[name][0], name, metadata={"ownerReferences": draw_references(name)} | held)

    def draw_change() -> Send:
        name = draw.choice("aaabbcd")
        resource = KINDS[name][0]
        replaced = together(patch(resource, name, metadata={"finalizers": None}), delete(resource, name), create_object(name))
        dependent = draw.choice("cd")
        moved = patch(CONFIG_MAPS, dependent, metadata={"ownerReferences": draw_references(dependent)})
        return draw.choice([*[draw_deletion(draw, resource, name)] * 4, replaced, moved])

    changes = draw.hurry([*map(create_object, KINDS), *draw.some(draw_change, 2, 3)])
    faults = Delay(["secrets"]), Delay(["configmaps"]), Fail("GET", "secrets"), Fail("PATCH", "configmaps")
    return [*draw.disturb(changes, *faults), Converge(20)]


def _draw_accounts(draw: Draw) -> Sequence[Action]:
    def create_secret(name: str) -> Send:
        account = draw.one("bot", "bot", "job")
        annotations: Object = {"kubernetes.io/service-account.name": account}
        annotations |= draw.fields(
            0.6, **{ownership.ACCOUNT_UID: (*[metadata_of(SERVICE_ACCOUNTS, account, "uid")] * 3, "former")}
        )
        type_ = draw.one(*["kubernetes.io/service-account-token"] * 4, "Opaque")
        return create(SECRETS, name, metadata={"annotations": annotations}, type=type_)

    bot, job = (create(SERVICE_ACCOUNTS, name) for name in ("bot", "job"))
    ends = delete(SERVICE_ACCOUNTS, "bot"), delete(SERVICE_ACCOUNTS, "job"), delete(SECRETS, "p")
    changes = draw.changes(
        2, 4, bot, job, *ends, *[together(ends[0], bot, create_secret("s"))] * 2, create_secret("q"), create_secret("r")
    )
    faults = Delay(["serviceaccounts"]), Delay(["secrets"]), Fail("GET", "serviceaccounts")
    return [bot, *draw.disturb(draw.hurry([create_secret("p"), *changes]), *faults), Converge(20)]


_OF_COLLECTOR = (
    *COLLECTOR_RULES,
    *(ownership.owners_wait_for_dependents, ownership.deletions_propagate, ownership.foreign_finalizers_stay),
)
FAMILIES = {
    "collector": Family(Script(_OF_COLLECTOR, (), (), [make_small_collector()]), _draw_collector),
    "accounts": Family(Script([ownership.tokens_stay], (), (), [tokens(OPTIONS, Bugs())]), _draw_accounts),
}
