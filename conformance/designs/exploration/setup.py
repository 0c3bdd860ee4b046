"""Creates the samples with which the exploration of a design starts, and reports one that the API server refuses."""

from collections.abc import Callable, Iterator, Sequence

from kubeproof.conformance.designs.exploration import sending
from kubeproof.conformance.designs.exploration.edits import put
from kubeproof.conformance.designs.exploration.samples import Sample, identify
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import parse_field_path
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, owners
from kubeproof.impl.apiserver.messages import Request, Response

FIRST = ("Namespace", "ServiceAccount", "PriorityClass", "RuntimeClass", "StorageClass", "LimitRange")
"""Admission reads these when other objects are created."""
ALREADY_EXISTS = 409
INVALID = (400, 422)


def set_up(samples: Sequence[Sample], send: Callable[[Request], Response]) -> None:
    """Create the samples that are not absent, with the namespaces and accounts that all samples need. Raises InvalidInput."""
    sampled = {sample.key for sample in samples}
    needed = {identify(value): value for sample in samples for value in _list_needed(sample) if identify(value) not in sampled}
    waiting = sorted((each for each in samples if not each.is_absent), key=_rank)
    store: dict[tuple[str, str, str], Object] = {}
    while waiting:
        keys = {each.key for each in waiting}
        ready = (each for each in waiting if not any(key in keys for _, key in sending.list_referred(each.value)))
        sample = next(ready, waiting[0])
        waiting.remove(sample)
        if sample.kind.name != "Namespace":
            _create_needed(needed, send)
        store[sample.key] = _create(sample, sending.resolve_references(sample.value, store), send)
    _create_needed(needed, send)
    for sample in samples:
        if sample.is_absent and sample.manifest:
            _validate(sample, sending.resolve_references(sample.value, store), send)


def _rank(sample: Sample) -> int:
    if sample.kind.name == "ResourceQuota":
        return len(FIRST) + 1  # Admission refuses pods until the controller of quotas has written the usage.
    return FIRST.index(sample.kind.name) if sample.kind.name in FIRST else len(FIRST)


def _list_needed(sample: Sample) -> Iterator[Object]:
    """Yield the namespace of a sample, and the accounts of its pods. The controller that creates `default` does not run."""
    if not sample.kind.namespaced:
        return
    namespace = sample.value["metadata"]["namespace"]
    yield {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace}}
    spec = at(sample.value, "spec", "jobTemplate", "spec") or at(sample.value, "spec")
    account = at(at(spec, "template", "spec") or spec, "serviceAccountName")
    for name in "default", account or "default":
        yield {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": name, "namespace": namespace}}


def _create_needed(needed: dict[tuple[str, str, str], Object], send: Callable[[Request], Response]) -> None:
    """Create the objects, and forget them. One may be built in, and one with an invalid name makes its sample fail."""
    for value in needed.values():
        send(*sending.create(value))
    needed.clear()


def _create(sample: Sample, value: Object, send: Callable[[Request], Response]) -> Object:
    assert sample.manifest is not None
    for position, owner in enumerate(owners(value)):
        if not owner.get("uid"):
            problem = f"metadata.ownerReferences[{position}]: expected the kind and name of a sample that is not absent, or a uid"
            raise sample.manifest.invalid(problem, "metadata", "ownerReferences", position)
    creation, *others = sending.create(value)
    response = send(creation)
    if response.code == ALREADY_EXISTS:  # It is built in, as the namespace `default` is.
        response = send(sending.patch(value, value))
    for request in others:
        if response.code < 400:
            response = send(request)
    if response.code >= 400:
        raise _reject(sample, response)
    stored: Object = response.body
    return stored


def _validate(sample: Sample, value: Object, send: Callable[[Request], Response]) -> None:
    """Reject a sample that could be created in no state. Its owner may come later."""
    owned = [each for each in owners(value) if each.get("uid")]
    creation = sending.create(put(value, ("metadata", "ownerReferences"), owned or None))[0]
    response = send(creation._replace(query={"dryRun": "All"}))
    if response.code in INVALID:
        raise _reject(sample, response)


def _reject(sample: Sample, response: Response) -> InvalidInput:
    assert sample.manifest is not None
    causes = [each for each in at(response.body, "details", "causes") or () if each.get("field")]
    if not causes:
        return sample.manifest.invalid(f"expected an object that the API server accepts: {at(response.body, 'message')}")
    field = causes[0]["field"]
    problem = f"{field}: expected a value that the API server accepts: {causes[0].get('message')}"
    return sample.manifest.invalid(problem, *parse_field_path(field, sample.value))
