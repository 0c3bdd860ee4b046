"""The binding of claims to volumes: no volume serves two claims, also not one after the other.

For any number of volumes, claims and binders: the volume controller and the scheduler both choose volumes, from caches that may
be stale. A binding is two writes. The first one lets the volume name the claim, by a compare-and-swap; the second one lets the
claim name the volume. Two volumes may name one claim for a while, and the one that loses becomes free again.
"""

from kubeproof.models.logic import ANY, Action, Element, Formula, Hypothesis, Release, Specification, View, exists, forall
from kubeproof.models.logic.specification import Script, Steps


class Volume(Element):
    """A PersistentVolume."""


class Claim(Element):
    """A PersistentVolumeClaim, by its UID."""


class Binder(Element):
    """A volume controller or a scheduler."""


BINDERS = Hypothesis(
    "only_binders_bind",
    "no user clears or changes a claimRef, or writes its UID, the phase or the annotations pv.kubernetes.io/* that record a"
    " binding; restoring a backup does that",
)
NO_RECYCLING = Hypothesis("no_recycling", "no volume has the reclaim policy Recycle, by which it serves one claim after another")
VOLUMES_STAY = Hypothesis("volumes_stay", "no volume is removed and created again under its name while a claim names it")
FIXED_STORAGE = Hypothesis(
    "fixed_storage", "no claim is expanded or modified, and a reserved volume keeps its capacity, modes, classes and labels"
)
PROVISIONED_WINS = Hypothesis(
    "provisioned_volumes_win",
    "a claim for which a volume was provisioned gets no other; with the reclaim policy Delete, the controller would release and"
    " delete the provisioned one",
    unmet=True,
)

volume_binding = Specification(
    "volume_binding",
    "A PersistentVolume is bound to one PersistentVolumeClaim that it satisfies, and keeps its data until the claim is deleted.",
    (Volume, Claim, Binder),
    universes=({"volume": 1, "claim": 2, "binder": 2}, {"volume": 2, "claim": 2, "binder": 2}),
    release=Release(
        "Kubernetes",
        unmet=(
            (
                "In the model, only the volume controller and the scheduler write a volume's `claimRef`. A real administrator"
                " can clear it to reuse the volume, or set it without their checks."
            ),
            "Kubernetes releases a provisioned volume although its claim exists, if the claim was bound to another volume"
            " meanwhile.",
        ),
    ),
    hypotheses=(BINDERS, NO_RECYCLING, VOLUMES_STAY),
)

satisfies = volume_binding.relation(
    "satisfies",
    Volume,
    Claim,
    rigid=True,
    says="the volume matches the claim's size, modes, class and labels, or a user or a provisioner has paired them",
)
reserved = volume_binding.relation("reserved", Volume, Claim, says="the spec.claimRef of the volume has the UID of the claim")
bound = volume_binding.relation("bound", Claim, Volume, says="the claim names the volume, and its binding is completed")
gone = volume_binding.relation("gone", Claim, says="the claim is removed")
released = volume_binding.relation("released", Volume, says="its data may be deleted")
read_free = volume_binding.relation("read_free", Binder, Volume, says="the binder's cache has the volume without a claim")
is_current = volume_binding.relation("is_current", Binder, Volume, says="the volume has not changed since the binder cached it")

volume_binding.init("store", forall(Volume, Claim, lambda v, c: ~reserved(v, c) & ~bound(c, v) & ~gone(c) & ~released(v)))
volume_binding.init("caches", forall(Binder, Volume, lambda b, v: ~is_current(b, v)))


def is_free(v: Volume) -> Formula:
    return forall(Claim, lambda c: ~reserved(v, c))


@volume_binding.action
def observe(do: Action, b: Binder, v: Volume) -> None:
    """A binder's cache gets the present state of a volume."""
    do.set(read_free, lambda a, w: ((a == b) & (w == v) & is_free(v)) | (((a != b) | (w != v)) & read_free(a, w)))
    do.add(is_current, b, v)


@volume_binding.action
def reserve(do: Action, b: Binder, v: Volume, c: Claim) -> None:
    """A binder sets a volume's claimRef, unless the volume has changed since the binder cached it."""
    do.require(read_free(b, v), "is_free")
    do.require(is_current(b, v), "compare_and_swap")
    do.require(satisfies(v, c), "satisfies")
    do.set(reserved, lambda w, d: ((w == v) & (d == c)) | ((w != v) & reserved(w, d)))
    do.remove(is_current, ANY, v)


@volume_binding.action
def complete(do: Action, c: Claim, v: Volume) -> None:
    """The controller writes the volume into the claim, where it cannot be changed any more."""
    do.require(reserved(v, c), "is_reserved")
    do.require(forall(Volume, lambda w: ~bound(c, w)), "is_unbound")
    do.add(bound, c, v)


@volume_binding.action
def unreserve(do: Action, v: Volume, c: Claim, w: Volume) -> None:
    """The controller frees a volume whose claim is bound to another."""
    do.require(reserved(v, c) & ~released(v), "is_reserved")
    do.require(bound(c, w) & (w != v), "has_another_volume")
    do.remove(reserved, v, c)
    do.remove(is_current, ANY, v)


@volume_binding.action
def delete(do: Action, c: Claim) -> None:
    """A claim is removed."""
    do.add(gone, c)


@volume_binding.action
def release(do: Action, v: Volume, c: Claim) -> None:
    """The controller learns from the API server that the claim of a volume is deleted. The volume still names it."""
    do.require(reserved(v, c), "is_reserved")
    do.require(gone(c), "claim_is_gone")
    do.add(released, v)
    do.remove(is_current, ANY, v)


@volume_binding.action
def release_provisioned(do: Action, v: Volume, c: Claim, w: Volume) -> None:
    """The controller releases a provisioned volume whose claim is bound to another, instead of freeing it (syncVolume)."""
    do.violate(PROVISIONED_WINS)
    do.require(reserved(v, c), "is_reserved")
    do.require(bound(c, w) & (w != v), "has_another_volume")
    do.add(released, v)
    do.remove(is_current, ANY, v)


# An API server checks these on the version that it has read.
volume_binding.assume_guards("reserve.compare_and_swap", "complete.is_unbound", "unreserve.is_reserved", "release.is_reserved")
volume_binding.assume_guards("release_provisioned.is_reserved")
volume_binding.needs_not("release_provisioned.has_another_volume", "the only property about releases excludes this action")


@volume_binding.invariant
def reads_are_right(b: Binder, v: Volume, c: Claim) -> Formula:
    return (is_current(b, v) & read_free(b, v)) >> ~reserved(v, c)


@volume_binding.invariant
def one_reservation(v: Volume, c: Claim, d: Claim) -> Formula:
    return (reserved(v, c) & reserved(v, d)) >> (c == d)


@volume_binding.invariant
def reservations_are_right(v: Volume, c: Claim) -> Formula:
    return (bound(c, v) >> reserved(v, c)) & (reserved(v, c) >> satisfies(v, c))


@volume_binding.invariant
def released_are_not_free(b: Binder, v: Volume) -> Formula:
    return released(v) >> (~is_free(v) & ~(is_current(b, v) & read_free(b, v)))


@volume_binding.invariant(source="Persistent Volumes, binding is a one-to-one mapping")
def bindings_are_exclusive(c: Claim, d: Claim, v: Volume, w: Volume) -> Formula:
    """No two PVCs are bound to the same volume, and a bound PVC never gets another volume. That is about the spec.volumeName of a
    PVC whose binding is completed. The phase of a volume proves nothing: two volumes can be Bound and name the same PVC in their
    claimRef, until the controller has written the PVC and freed or released the other volume."""
    return (bound(c, v) & bound(d, w)) >> (((c == d) >> (v == w)) & ((v == w) >> (c == d)))


@volume_binding.invariant(source="Persistent Volumes, binding", assumes=(FIXED_STORAGE,))
def claims_are_satisfied(c: Claim, v: Volume) -> Formula:
    """A PVC is bound only to a volume with at least the capacity, and with the modes, class and labels, that it has requested.
    The exception is a volume with which a user or a provisioner has paired it, by a volumeName or a claimRef. The
    annotation volume.beta.kubernetes.io/storage-class overrides a storageClassName."""
    return bound(c, v) >> satisfies(v, c)


@volume_binding.invariant(source="Persistent Volumes, reclaiming", assumes=(PROVISIONED_WINS,))
def data_is_retained(c: Claim, v: Volume) -> Formula:
    """A volume is released only when its claim is deleted, even if their binding is not yet complete."""
    return ((reserved(v, c) | bound(c, v)) & released(v)) >> gone(c)


@volume_binding.picture(Volume)
def draw(view: View, v: object) -> str:
    """`names claim1, bound to claim1`."""
    binding = [f"bound to {c}" for c in view.all(Claim) if view.holds(bound, c, v)]
    return ", ".join(
        [*(f"names {c}" for c in view.those(reserved, v)), *binding, *(["released"] if view.holds(released, v) else [])]
    )


one = {"volume": 1, "claim": 2, "binder": 2}


def binding(binder: int, claim: int) -> Steps:
    return ("reserve", {"b": binder, "c": claim}), ("complete", {"c": claim})


volume_binding.sometimes(
    "loser_is_freed",
    "Two volumes are reserved for one claim, and one of them becomes free again.",
    Script(("observe", "reserve", "observe", "reserve", "complete", "unreserve"), {**one, "volume": 2}),
    exists(Claim, Volume, bound),
)
volume_binding.needs(
    PROVISIONED_WINS,
    "A claim gets an existing volume while another is provisioned for it. That one is released, although the claim exists.",
    breaks=("data_is_retained",),
    script=Script(("observe", "reserve", "observe", "reserve", "complete", "release_provisioned"), {**one, "volume": 2}),
)
volume_binding.never(
    "stale_cache_wins",
    "The scheduler and the controller find the same volume free, and both writes succeed.",
    breaks="bindings_are_exclusive",
    without=["reserve.compare_and_swap"],
    script=Script((("observe", {"b": 0}), ("observe", {"b": 1}), *binding(0, 0), *binding(1, 1)), one),
)
volume_binding.never(
    "named_volume_is_taken",
    "A claim names a volume that is bound, and gets it.",
    breaks="bindings_are_exclusive",
    without=["reserve.is_free"],
    script=Script(("observe", *binding(0, 0), "observe", *binding(0, 1)), one),
)
volume_binding.never(
    "unobserved_claim_is_gone",
    "The controller treats a claim that is missing from its cache as deleted.",
    breaks="data_is_retained",
    without=["release.claim_is_gone"],
    script=Script(("observe", *binding(0, 0), "release"), one),
)
volume_binding.never(
    "released_before_bound",
    "A volume is reserved for a claim that exists, and is released before the binding is completed.",
    breaks="data_is_retained",
    without=["release.claim_is_gone"],
    script=Script(("observe", "reserve", "release"), one),
)
volume_binding.never(
    "claim_gets_two_volumes",
    "A claim is bound to one volume, and then to another.",
    breaks="bindings_are_exclusive",
    without=["complete.is_unbound"],
    script=Script(
        ("observe", "reserve", ("complete", {"v": 0}), "observe", "reserve", ("complete", {"v": 1})),
        {**one, "volume": 2, "claim": 1},
    ),
)
volume_binding.never(
    "volume_is_too_small",
    "A claim is bound to a volume that does not satisfy it.",
    breaks="claims_are_satisfied",
    without=["reserve.satisfies"],
    script=Script(("observe", *binding(0, 0)), one, ~exists(Volume, Claim, satisfies)),
)
volume_binding.never(
    "released_for_another_claim",
    "A volume is reserved for a second claim, and released when that is deleted. The first claim is still bound to it.",
    breaks="data_is_retained",
    without=["unreserve.has_another_volume"],
    script=Script(
        ("observe", *binding(0, 0), "unreserve", "observe", ("reserve", {"c": 1}), ("delete", {"c": 1}), "release"), one
    ),
)
