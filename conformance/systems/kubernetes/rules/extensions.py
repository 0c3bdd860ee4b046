"""Rules about the API server's extension points: mutating admission, conversion webhooks and custom resources.

The rules know what the webhooks of scripted/scripts/extensions.py do, and check that stored and served objects show those
effects. So they run only in these scripts. Their custom kind Widget has its size in `spec.size` in the storage version v1, and
in `spec.length` in v2.
"""

from functools import partial

from kubeproof.conformance.systems.kubernetes.objects.fields import at, labels, name
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.rule import RESPONSE, SCRIPT, Check, Mismatch, Outcome, expect, on

GROUP = "example.com"
WIDGETS = "widgets"
"""The kind of widgets in a history."""
SIZE_FIELDS = {f"{GROUP}/v1": "size", f"{GROUP}/v2": "length"}
FAULTS = "denied", "unreachable", "status-500", "no-json", "no-response", "other-uid", "other-kind", "bad-patch"
"""The names of the objects for which the webhook `guard` does not respond with a valid permission."""
on_extension = partial(on, needs=SCRIPT, source="tasks/extend-kubernetes/custom-resources/custom-resource-definition-versioning/")


def shorten_size(size: int) -> int:
    """Return the size that the mutating webhook `shorten` writes in place of `size`."""
    return size // 2 if size > 5 else size


@on_extension("configmaps", source="reference/access-authn-authz/extensible-admission-controllers/#reinvocation-policy")
def mutations_are_applied(write: Write, _history: History) -> Check:
    """A stored object has the changes of all mutating webhooks and policies. Those that request to be invoked again have
    observed the changes of later ones. Otherwise the result depends on their order."""
    if write.new is None or name(write.new) in FAULTS:
        return None
    tiers = labels(write.new).get("tier"), at(write.new, "metadata", "annotations", "tier"), at(write.new, "data", "tier")
    return expect(tiers == ("gold",) * 3, "the tier gold in its labels, annotations and data", tiers)


@on_extension(WIDGETS)
def objects_are_converted(write: Write, _history: History) -> Check:
    """A custom object is stored in the storage version, with what its sender and a webhook have written in any version.
    Otherwise an old version can never be removed."""
    if write.new is None or "spec" not in write.body or write.request.path.endswith("/status"):
        return None
    [size] = write.body["spec"].values()
    wanted = {"apiVersion": f"{GROUP}/v1", "spec": {"size": shorten_size(size)}}
    return expect(wanted.items() <= write.new.items(), str(wanted), {key: write.new[key] for key in wanted})


@on_extension(RESPONSE, reads=WIDGETS)
def objects_are_served_converted(outcome: Outcome, history: History) -> Check:
    """A response has each custom object in the version of the request, with the values that are stored.
    Otherwise a client misses the fields that it knows."""
    if outcome.code >= 400 or f"/{GROUP}/" not in outcome.request.path:
        return None
    field = SIZE_FIELDS[f"{GROUP}/{outcome.request.path.split('/')[3]}"]
    for value in outcome.body.get("items", [outcome.body]):
        wanted = {field: at(history.objects.get(WIDGETS, name(value)), "spec", "size")}
        if value["spec"] != wanted:
            return Mismatch(f"the spec {wanted}", value["spec"], value)
    return True


@on_extension(
    "customresourcedefinitions", WIDGETS, source="tasks/extend-kubernetes/custom-resources/custom-resource-definitions/"
)
def definitions_outlive_their_objects(_write: Write, history: History) -> Check:
    """A definition is removed only after all its custom objects. Otherwise they stay in the store, out of reach."""
    left = [*map(name, history.objects.all(WIDGETS))]
    return expect(not left or history.objects.all("customresourcedefinitions"), "no widgets without a definition", left)
