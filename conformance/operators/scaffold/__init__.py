"""Generates a first test plan for the operator in a repository, for `kubeproof init`.

The plan names the operator's own chart or manifests (repository.py). It creates samples (samples.py), changes a field of each
(changes.py), deletes them, and creates them again.

`kubeproof init` writes a plan if it finds source code that uses a Kubernetes client. In a repository of Flux or Argo CD, it
also needs to find `config/crd` or the built program. It fills the plan in as follows:

- `deploy` names the operator's chart, or else `config/default` or plain manifests. If the API server rejects one of
  these, or all samples with its definitions, the next is tried.
- The steps create, change, delete and recreate the samples in `config/samples`. Without those, it takes a small sample that the
  API server accepts from any YAML file or Markdown page. For an operator without CRDs, the sample is an object that has the
  operator's annotation.
- The objects that the samples refer to, and the other objects in their files, go into `plan-setup.yaml`.
- Cron schedules are postponed.
- The samples get a `namespace` of their own, if none of them names one and the operator seems to watch all namespaces.
"""

from __future__ import annotations

import json
import os
import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

import yaml

from kubeproof.conformance.operators.changes import find_patch, postpone_schedules
from kubeproof.conformance.operators.harness.inputs import OwnContainer
from kubeproof.conformance.operators.installation import (
    find_defined,
    get_group_kind,
    list_containers,
    make_namespace,
    replace_container,
)
from kubeproof.conformance.operators.scaffold.repository import Installation, Repository, allows_watching
from kubeproof.conformance.operators.scaffold.samples import Sample, Samples, list_missing_namespaces
from kubeproof.conformance.serve.manifests import Manifest
from kubeproof.conformance.systems.kubernetes.inputs.rendering import GUESSED_RELEASE
from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.impl.apiserver.strategy import Object

PLAN = "plan.yaml"
SETUP = "plan-setup.yaml"
MANAGER = "bin/manager"
NAMESPACE = "samples"
"""Unlike `default`, it can be deleted."""
WATCHED_NAMESPACES = re.compile(r"(watch|target|allowed)\w*-?namespace|--namespace", re.IGNORECASE)
END = """\
# invariants:
#   few_pods: objects("pods").size() <= 10
"""


class NoPlan(Exception):
    """Says why a repository that seems to have an operator gets no plan."""


class FirstPlan(NamedTuple):
    """The texts of a plan and of its setup, which may be empty. `notes` say what the plan leaves out."""

    text: str
    setup: str
    executable: str
    notes: Sequence[str]

    @property
    def configuration(self) -> str:
        """The lines by which `kubeproof verify` runs the plan."""
        return f'operators = [\n  {{ plan = "{PLAN}", command = {json.dumps(self.executable, ensure_ascii=False)} }},\n]\n'


def generate_first_plan(folder: Path) -> FirstPlan | None:
    """Return a plan for this repository, or None if it has no operator. Raises NoPlan."""
    repository = Repository(folder)
    if not repository.may_have_operator():
        return None
    unused: dict[Path, str] = {}
    fallback: FirstPlan | None = None
    failure: NoPlan | None = None
    for installation in repository.list_installations(unused):
        path = installation.paths[0]
        notes = _describe_unused(unused, path)
        if rejection := installation.find_rejection():
            notes.append(f"the API server rejects an object of {path}, so no test can start ({rejection})")
        try:
            plan = _write_plan(repository, installation, notes)
        except NoPlan as problem:
            failure = failure or NoPlan("; ".join([*notes, str(problem)]))
            unused.setdefault(path, str(problem))
            continue
        if not rejection:
            return plan
        fallback = fallback or plan
        unused.setdefault(path, rejection)
    if fallback:  # The user can correct one object more easily than do without the arguments and roles.
        return fallback
    try:
        return _write_plan(repository, None, _describe_unused(unused))
    except NoPlan as problem:
        raise failure or NoPlan("; ".join([*_describe_unused(unused), str(problem)])) from None


def _describe_unused(unused: Mapping[Path, str], used: Path | None = None) -> list[str]:
    return [f"{path} is not used ({reason})" for path, reason in unused.items() if path != used]


def _write_plan(repository: Repository, installation: Installation | None, notes: list[str]) -> FirstPlan:
    """Return the plan for one installation, or for the repository's definitions alone. Raises NoPlan."""
    installed = [*installation.manifests] if installation else []
    files = [] if any(find_defined(manifest.value) for manifest in installed) else repository.list_definitions()
    installed += [manifest for path in files for manifest in repository.objects[path]]
    if not installed:
        raise NoPlan("found no CustomResourceDefinition, and no chart or manifests of a controller")
    own = next(iter(list_containers(installed)), None)
    samples = Samples(repository, installed)
    chosen, needed = samples.choose(str(own))
    if not chosen:
        raise NoPlan(_explain_missing_sample(samples))
    if own:
        notes += replace_container(installed, own)[1].notes
    else:
        notes.append("found no Deployment of the operator: add its arguments to the command, and its roles to `setup`")
    for service in (sample for sample in needed if sample.value["kind"] == "Service"):
        notes.append(f"if the operator calls the Service {service.manifest.name} of {service.path}, give that a stub")
    steps = _write_steps(repository, samples, chosen, needed, notes)
    setup = [*map(make_namespace, list_missing_namespaces([*needed, *chosen])), *[sample.value for sample in needed]]
    lines = [f"# Note: {' '.join(note.split())}" for note in notes]
    if installation:
        lines += _write_deploy(installation, str(own))
    if own and _watches_all_namespaces(installed, own) and samples.fit_any_namespace(chosen, needed):
        lines.append(f"namespace: {NAMESPACE}")
    if setup:
        files.append(Path(SETUP))
    if files:
        lines.append(f"setup: {json.dumps([path.as_posix() for path in files], ensure_ascii=False)}")
    text = "\n".join([*lines, "steps:", *steps, END])
    return FirstPlan(text, yaml.safe_dump_all(setup, sort_keys=False), _find_executable(repository.root), notes)


def _explain_missing_sample(samples: Samples) -> str:
    if samples.problems:
        return f"the API server rejects each sample, such as {samples.problems[0]}"
    if samples.definitions:
        return f"no YAML file or page has a sample of {', '.join(sorted(kind for _, kind in samples.definitions))}"
    return "the operator defines no kind, and no YAML file or page has a sample with its annotations"


def _watches_all_namespaces(installed: Sequence[Manifest], own: OwnContainer) -> bool:
    """Whether a ClusterRole allows the operator to watch, and its pod has no setting that seems to restrict it."""
    bound = {at(manifest.value, "roleRef", "name") for manifest in installed if manifest.value["kind"] == "ClusterRoleBinding"}
    roles = [manifest.value for manifest in installed if manifest.value["kind"] == "ClusterRole" and manifest.name in bound]
    return any(map(allows_watching, roles)) and not WATCHED_NAMESPACES.search(json.dumps(own.workload.value))


def _write_deploy(installation: Installation, container: str) -> list[str]:
    fields = {
        "from": [path.as_posix() for path in installation.paths],
        "namespace": installation.namespace,
        "container": container,
    }
    if installation.release != GUESSED_RELEASE:
        fields["release"] = installation.release
    return ["deploy:", *[f"  {key}: {json.dumps(value, ensure_ascii=False)}" for key, value in fields.items()]]


def _write_steps(
    repository: Repository, samples: Samples, chosen: Sequence[Sample], needed: Sequence[Sample], notes: list[str]
) -> list[str]:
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
    phases: list[tuple[str, Sequence[object]]] = [("create", sources), ("patch", patches)]
    if samples.definitions:  # Otherwise a deletion may be none of the operator's business.
        deleted = [source if isinstance(source, str) else _identify(source) for source in reversed(sources)]
        phases += [("delete", deleted), ("create", sources)]
    lines = [f"- {verb}: {json.dumps(value, ensure_ascii=False)}" for verb, targets in phases for value in targets]
    if any(at(patch, "spec", "suspend") for patch in patches):
        lines.append('images: ["*=runs"]  # What has finished cannot be suspended.')
    return lines


def _identify(sample: Object) -> Object:
    metadata = {key: value for key, value in sample["metadata"].items() if key in ("name", "namespace")}
    return {"apiVersion": sample["apiVersion"], "kind": sample["kind"], "metadata": metadata}


def _make_patch(sample: Object, samples: Samples) -> Object | None:
    """Return the object of a `patch` step."""
    target = _identify(sample)
    if field := {"ConfigMap": "data", "Secret": "stringData"}.get(sample["kind"]):
        return target | {field: {"changed": "true"}}
    for version in items(samples.definitions.get(get_group_kind(sample)), "spec", "versions"):
        schema = at(version, "schema", "openAPIV3Schema", "properties", "spec")
        is_of_sample = at(version, "name") == sample["apiVersion"].partition("/")[2]
        if is_of_sample and isinstance(schema, dict) and (patch := find_patch(sample.get("spec"), schema)):
            return target | patch
    return None


def _find_executable(folder: Path) -> str:
    """Return the built operator if it has the repository's name, or else the path at which kubebuilder builds one."""
    name = folder.resolve().name
    paths = (MANAGER, f"bin/{name}", f"./{name}")
    return next((path for path in paths if (folder / path).is_file() and os.access(folder / path, os.X_OK)), MANAGER)
