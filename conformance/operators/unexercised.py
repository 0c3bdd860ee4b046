"""Names the parts of an operator that no step of its plan has reached: webhooks, and the kinds that it watches.

They are no gaps, since `holds` speaks only of the plan's steps. But a first plan often reaches little, and the result should
say which step would test more.
"""

from collections.abc import Iterator, Sequence

from kubeproof.conformance.operators.harness.record import Record
from kubeproof.conformance.operators.installation import find_defined
from kubeproof.conformance.operators.plan import Plan
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.serve.manifests import LAST as WEBHOOKS
from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.impl.apiserver.strategy import Object


def describe_unexercised(plan: Plan, samples: Sequence[Record]) -> Iterator[str]:
    """Yield a remark on the webhooks, and one on the kinds, that these runs without faults have not used."""
    setup = [manifest.value for manifest in plan.setup]
    written = [write.new for record in samples for write in record.writes if write.new]
    objects = [*setup, *written]
    if uncalled := _list_uncalled_webhooks(objects, samples):
        noun = "webhooks" if len(uncalled) > 1 else "webhook"
        yield f"no step has called the {noun} {join_with_and(uncalled)}: add steps that write such objects"
    watched = {resource for record in samples for resource in record.watched_since}
    kinds = {kind[1] for value in objects if (kind := find_defined(value)) and value["metadata"]["name"] in watched}
    if absent := sorted(kinds - {value["kind"] for value in objects}):
        yield f"the operator watches {join_with_and(absent)}, but no such object has existed: add steps that create some"


def _list_uncalled_webhooks(objects: Sequence[Object], samples: Sequence[Record]) -> list[str]:
    """Return the admission webhooks that no request has needed, each with the resources of its rules."""
    needed = {webhook.name for record in samples for webhook in (*record.served_webhooks, *record.unserved_webhooks)}
    hooks = {at(hook, "name"): hook for value in objects if value["kind"] in WEBHOOKS for hook in items(value, "webhooks")}
    uncalled = []
    for name, hook in hooks.items():
        resources = dict.fromkeys(str(resource) for rule in items(hook, "rules") for resource in items(rule, "resources"))
        if resources and name not in needed:
            uncalled.append(f"{name} (for {', '.join(resources)})")
    return uncalled
