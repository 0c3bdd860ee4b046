"""Renders a chart once more where its upgrade depends on what the cluster has: for `lookup`, and for the folder crds/.

Both cost a run of Helm. So they happen only if an update is rejected, if a release would override an autoscaler, or if a change
uses a new custom kind.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Any

from kubeproof.conformance.manifests.reading.changing import NOT_PRUNED
from kubeproof.conformance.manifests.reading.reading import Inputs
from kubeproof.conformance.manifests.review.risks import OBJECTS_ACCEPTED, Risk, locate, make_fact
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Deployer
from kubeproof.conformance.systems.kubernetes.inputs.applying.hooks import is_applied
from kubeproof.conformance.systems.kubernetes.inputs.applying.updates import has_annotation
from kubeproof.conformance.systems.kubernetes.inputs.decoding.versions import is_custom
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import refer_to
from kubeproof.conformance.systems.kubernetes.inputs.helm.lookups import index_objects
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import (
    Loaded,
    Manifest,
    Readable,
    get_mapping,
    list_mappings,
    read_manifests,
)
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import Chart, render_chart
from kubeproof.conformance.systems.kubernetes.inputs.rendering.upgrades import LOOKUP, may_use
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.inputs.repository.checkouts import enter_checkout
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

UNUSUAL_SIZE = 9973
"""A chart that renders this number has taken it from the cluster."""


def _may_look_up(application: Application, chart: Chart) -> bool:
    return (not application.deployer or application.deployer.tool == "helm") and may_use(chart, LOOKUP)


def _render_alone(application: Application, chart: Chart, limits: Limits) -> dict[object, Any]:
    alone = replace(application, chart=chart, manifests=None, files=(), neighbours=())
    return {refer_to(each): each.value for each in read_manifests(alone.render(limits), limits)}


def find_looked_up_sizes(application: Application, inputs: Inputs, limits: Limits) -> set[Ref]:
    """Return the autoscaled workloads for which a chart writes the replicas that `lookup` finds. Raises LimitReached."""
    chart = application.chart
    if not (inputs.change.written and chart and _may_look_up(application, chart)):
        return set()
    workloads = {ref: manifest for ref, manifest in inputs.given if ref in inputs.change.written}
    size = {"replicas": UNUSUAL_SIZE}
    scaled = [
        each.rewrite(each.value | {"spec": get_mapping(each.value, "spec") | size, "status": size}) for each in workloads.values()
    ]
    answers = index_objects(scaled, application.namespace or "default")
    try:
        seeing = _render_alone(application, chart._replace(lookups=answers), limits)
    except InvalidInput:  # It may read a field that only a server adds.
        return set()
    specs = {ref: get_mapping(seeing.get(refer_to(manifest), {}), "spec") for ref, manifest in workloads.items()}
    return {ref for ref, spec in specs.items() if spec.get("replicas") == UNUSUAL_SIZE}


def look_up_deployed(
    new: Application, rendered: Sequence[Readable], deployed: Sequence[Readable], limits: Limits
) -> Loaded | None:
    """Return the `rendered` objects with the fields that `lookup` changes, if it may. Raises InvalidInput and LimitReached."""
    if not (new.chart and _may_look_up(new, new.chart)):
        return None
    answers = index_objects(read_manifests(deployed, limits), new.namespace or "default")
    try:
        blind = _render_alone(new, new.chart, limits)
        seeing = _render_alone(new, new.chart._replace(lookups=answers), limits)
    except InvalidInput:  # It may read a field that only a server adds.
        return None
    manifests = [*read_manifests(rendered, limits)]
    for position, manifest in enumerate(manifests):
        ref = refer_to(manifest)
        if ref in blind and ref in seeing and blind[ref] != seeing[ref]:
            manifests[position] = manifest.rewrite(_transfer(blind[ref], seeing[ref], manifest.value))
    return Loaded(new.name, manifests)


def _transfer(before: Any, after: Any, target: Any) -> Any:
    """Apply the difference of two values to a third, which a deployer may have patched."""
    if before == after:
        return target
    if not all(isinstance(each, dict) for each in (before, after, target)):
        return after
    fields = {name: _transfer(before.get(name), after.get(name), target.get(name)) for name in target | after}
    return {name: value for name, value in fields.items() if value is not None}


def find_undefined_kinds(
    inputs: Inputs, old: Application, folder: Path, others: Iterable[Application], limits: Limits
) -> Iterator[Risk]:
    """Yield the objects whose kind an upgrade of Helm leaves without a definition. The `old` version is in `folder`."""
    new = inputs.application
    deployer = inputs.deployer
    if not (new and new.chart and old.chart and deployer) or deployer.tool != "helm":
        return
    find_elsewhere = cache(lambda: _list_defined(manifest for other in others for manifest in other.manifests or ()))
    if deleted := _list_deleted(inputs):
        text = "Helm deletes the definition of its kind, and so all such objects, since no template has that any more"
        fix = "first release that definition with the annotation `helm.sh/resource-policy: keep`"
        yield from _report_uses(inputs, deployer, deleted - find_elsewhere(), text, fix)
    if deployer.upgrades_definitions:
        return
    used = {_name_kind(manifest) for _, manifest in inputs.formerly_given}
    lacking = {_name_kind(manifest) for _, manifest in inputs.given if is_custom(manifest)} - used
    lacking -= _list_defined(manifest for _, manifest in inputs.given)
    if not (used and lacking):
        return
    lacking &= _render_definitions(new, new.chart, limits)
    if lacking:
        with enter_checkout(folder):
            lacking -= _render_definitions(old, old.chart, limits)
    if lacking:
        text = "its kind or version is new in the folder crds/, which an upgrade of Helm ignores"
        fix = "apply the definition before this upgrade; a HelmRelease does so with `upgrade.crds: CreateReplace`"
        yield from _report_uses(inputs, deployer, lacking - find_elsewhere(), text, fix)


def _list_deleted(inputs: Inputs) -> set[str]:
    """Return the kinds whose definitions an upgrade deletes."""
    present = {ref for ref, _ in inputs.given}
    gone = [manifest for ref, manifest in inputs.formerly_given if ref not in present and not manifest.origin.lender]
    return _list_defined(each for each in gone if not has_annotation(each.value, NOT_PRUNED))


def _report_uses(inputs: Inputs, deployer: Deployer, kinds: set[str], text: str, fix: str) -> Iterator[Risk]:
    for ref, manifest in inputs.given:
        if _name_kind(manifest) in kinds and is_applied(manifest.value, deployer):
            yield make_fact(OBJECTS_ACCEPTED, ref, locate(manifest.origin), text, "undefined kind", fix=fix)


def _render_definitions(application: Application, chart: Chart, limits: Limits) -> set[str]:
    whole = chart._replace(options=(*chart.options, "--include-crds"))
    return _list_defined(read_manifests([render_chart(whole, limits, None, application.namespace, application.store)], limits))


def _list_defined(manifests: Iterable[Manifest]) -> set[str]:
    specs = [get_mapping(each.value, "spec") for each in manifests if each.value["kind"] == "CustomResourceDefinition"]
    return {
        f"{spec.get('group')}/{version.get('name')}/{get_mapping(spec, 'names').get('kind')}"
        for spec in specs
        for version in list_mappings(spec, "versions")
        if version.get("served")
    }


def _name_kind(manifest: Manifest) -> str:
    return f"{manifest.value['apiVersion']}/{manifest.value['kind']}"
