"""What the proof of a design takes for granted. Each result names the assumptions that its design can be affected by."""

from collections.abc import Iterator

from kubeproof.models.logic.hypotheses import Hypothesis
from kubeproof.models.typed_store.decisions import Actor, Freshness, Miss, Precondition, Read
from kubeproof.models.typed_store.kinds import Kind
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.terms import Field

DECLARED_WRITES = Hypothesis(
    "declared_writes",
    "the store starts empty, is never restored from a backup, and gets only the writes that the design declares: no other client"
    " or webhook changes these fields or adds a finalizer, and the garbage collector follows no owner reference but `owner`",
)
ONE_NAMESPACE = Hypothesis(
    "one_namespace",
    "the objects of all kinds without `namespaced=True` are in one namespace or cluster-scoped, so no two of a kind have the"
    " same name; the proof says nothing about such objects in different namespaces",
)
BACKGROUND_DELETION = Hypothesis(
    "background_deletion",
    "whoever deletes an owner leaves its dependents to be collected afterwards, as kubectl does by default, and neither orphans"
    " them nor deletes in the foreground, unless the design declares that",
)
ATOMIC_REMOVALS = Hypothesis(
    "atomic_removals",
    "no write comes between an API server's check of an object's finalizers and its removal of that object; kube-apiserver does"
    " not prevent this, but the window is one request to etcd",
    unmet=True,
)
NEW_NAMES = Hypothesis("new_generated_names", "a generated name is one that no object of its kind has had before")
TESTED_UIDS = Hypothesis(
    "tested_status_uids",
    "a patch of a custom resource's status has its UID precondition as a `test` of a JSON patch, since kube-apiserver ignores"
    " metadata.uid in other patches of that subresource",
)
FENCED_READS = Hypothesis(
    "fenced_reads", "nothing is written between a live read of the controller and its next write (`fenced=True`)", unmet=True
)
SAME_SETTINGS = Hypothesis(
    "same_settings", "every leader always gets the same values as the proof from the settings that the Python code reads"
)


def list_assumptions(outline: Outline, *, survives_overtaking: bool) -> Iterator[Hypothesis]:
    """Yield the assumptions of a proven property."""
    yield DECLARED_WRITES
    if any("namespace" not in kind.fields and not kind.is_external for kind in outline.kinds):
        yield ONE_NAMESPACE
    if any(kind.owner is not None and not kind.is_external and outline.list_deleters(kind.owner) for kind in outline.kinds):
        yield BACKGROUND_DELETION
    if not survives_overtaking:
        yield ATOMIC_REMOVALS
    writes = [step.write for step in outline.steps]
    if any(write.generates_name for write in writes):
        yield NEW_NAMES
    if any(each.field.is_status for write in writes if write.precondition is Precondition.UID for each in write.assignments):
        yield TESTED_UIDS
    operations = [each for step in outline.steps if step.decision.actor is Actor.CONTROLLER for each in step.recent]
    if any(isinstance(each, Read | Miss) and each.freshness is Freshness.ATOMIC for each in operations):
        yield FENCED_READS


def list_further_owners(outline: Outline) -> Iterator[tuple[Kind, Field]]:
    """Yield the fields whose paths contradict `DECLARED_WRITES`: the real collector follows every owner reference."""
    lasting = {kind.uid_type for kind in outline.kinds if not outline.list_deleters(kind)}
    for kind in outline.kinds:
        for field in kind.fields.values():
            if kind.is_external or not field.path.startswith("metadata.ownerReferences") or field.type in lasting:
                continue
            # Another part of the reference to the declared owner, such as its name, is harmless.
            is_of_another = kind.owner is None or ("[kind=" in field.path and f"[kind={kind.owner.label}]" not in field.path)
            if field.type.is_uid or is_of_another:
                yield kind, field
