"""Writes the steps of a first plan: they create the chosen samples, change them, delete them, and create them again."""

import json
from collections.abc import Sequence

from kubeproof.conformance.operators.changes import find_patch, postpone_schedules
from kubeproof.conformance.operators.installation import get_group_kind
from kubeproof.conformance.operators.scaffold.repository import Repository
from kubeproof.conformance.operators.scaffold.samples import Sample, Samples
from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.impl.apiserver.strategy import Object

OPTIONAL = "  optional: true  # A webhook may reject this change. The result then says so."
MORE = "# Add further steps here, for what else your users do. `kubeproof help operators.md` describes the steps."


def write_steps(
    repository: Repository, samples: Samples, chosen: Sequence[Sample], needed: Sequence[Sample], notes: list[str]
) -> list[str]:
    """Return the lines below `steps`, and add what they leave out to the notes."""
    sources: list[str | Object] = []
    for sample in chosen:
        value = postpone_schedules(sample.value)
        if value != sample.value:
            notes.append(f"the schedule in {sample.path} is postponed, so what it starts is not tested: the clock would decide")
        in_file = [manifest.value for manifest in repository.objects[sample.path]]
        is_whole_file = sample.path.suffix != ".md" and in_file == [value]
        sources.append(sample.path.as_posix() if is_whole_file else value)
    patches = [patch for sample in chosen if (patch := _make_patch(sample.value, samples))]
    patches = patches or [
        patch for sample in needed if sample.value["apiVersion"] == "v1" and (patch := _make_patch(sample.value, samples))
    ]
    if not patches:
        notes.append("no field of a sample is known to allow a change: add a `patch` step")
    creations = [_format_step("create", source) for source in sources]
    lines = [*creations]
    for patch in patches:
        lines.append(_format_step("patch", patch))
        if samples.has_webhook(patch):  # It knows rules that the schema does not, such as which fields are immutable.
            lines.append(OPTIONAL)
    if samples.definitions:  # Otherwise a deletion may be none of the operator's business.
        lines += [
            _format_step("delete", source if isinstance(source, str) else _identify(source)) for source in reversed(sources)
        ]
        lines += creations
    lines.append(MORE)
    if any(at(patch, "spec", "suspend") for patch in patches):
        lines.append('images: ["*=runs"]  # What has finished cannot be suspended.')
    return lines


def sketch_steps(definition: Object) -> list[str]:
    """Return comments that show the steps for a kind without a usable sample."""
    versions = items(definition, "spec", "versions")
    version = next((version["name"] for version in versions if version.get("storage")), "v1")
    target = {
        "apiVersion": f"{definition['spec']['group']}/{version}",
        "kind": definition["spec"]["names"]["kind"],
        "metadata": {"name": "first"},
    }
    with_spec: Object = target | {"spec": {}}
    steps = [("create", with_spec), ("patch", with_spec), ("delete", target), ("create", with_spec)]
    heading = "# Add your steps here: uncomment these, fill in each `spec`, and let the patch change a field."
    return [heading, *(f"# {_format_step(verb, value)}" for verb, value in steps)]


def _format_step(verb: str, value: str | Object) -> str:
    return f"- {verb}: {json.dumps(value, ensure_ascii=False)}"


def _identify(sample: Object) -> Object:
    metadata = {key: value for key, value in sample["metadata"].items() if key in ("name", "namespace")}
    return {"apiVersion": sample["apiVersion"], "kind": sample["kind"], "metadata": metadata}


def _make_patch(sample: Object, samples: Samples) -> Object | None:
    """Return the object of a `patch` step that the API server accepts."""
    target = _identify(sample)
    if field := {"ConfigMap": "data", "Secret": "stringData"}.get(sample["kind"]):
        patch = target | {field: {"changed": "true"}}
        return patch if samples.accepts_patch(patch) else None
    for version in items(samples.definitions.get(get_group_kind(sample)), "spec", "versions"):
        schema = at(version, "schema", "openAPIV3Schema", "properties", "spec")
        if at(version, "name") == sample["apiVersion"].partition("/")[2] and isinstance(schema, dict):
            change = find_patch(sample.get("spec"), schema, lambda candidate: samples.accepts_patch(target | candidate))
            return target | change if change else None
    return None
