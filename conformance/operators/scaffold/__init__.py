"""Generates a first test plan for the operator in a repository, for `kubeproof init`.

The plan names the operator's own chart or manifests (repository.py). It creates samples (samples.py), changes a field of each
(changes.py), deletes them, and creates them again (steps.py). Its notes say what it leaves out (omissions.py).

`kubeproof init` writes a plan if it finds source code that uses a Kubernetes client. In a repository of Flux or Argo CD, it
also needs a sign that this builds the operator. It fills the plan in as follows:

- `deploy` names the operator's chart, or else `config/default` or plain manifests. If the API server rejects one of
  these, or all samples with its definitions, the next is tried. Definitions from a chart or files of their own are added.
- The steps create, change, delete and recreate the samples in `config/samples`. Without those, it takes a small sample that the
  API server accepts from any YAML file or Markdown page. For an operator without CRDs, the sample is an object that has the
  operator's annotation.
- A sample that another one names is created first. If there is no usable sample, the steps are comments for the user to complete.
- The other objects that the samples refer to, and the other objects in their files, go into `plan-setup.yaml`.
- Cron schedules are postponed.
- The samples get a `namespace` of their own, if none of them names one and the operator seems to watch all namespaces.
"""

import json
import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

import yaml

from kubeproof.conformance.operators.harness.inputs import OwnContainer
from kubeproof.conformance.operators.installation import (
    find_defined,
    list_containers,
    make_namespace,
    replace_container,
)
from kubeproof.conformance.operators.scaffold.executable import find_executable
from kubeproof.conformance.operators.scaffold.omissions import list_omissions
from kubeproof.conformance.operators.scaffold.repository import Installation, Repository, allows_watching
from kubeproof.conformance.operators.scaffold.samples import Samples, list_missing_namespaces
from kubeproof.conformance.operators.scaffold.steps import sketch_steps, write_steps
from kubeproof.conformance.serve.manifests import Manifest
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import GUESSED_RELEASE
from kubeproof.conformance.systems.kubernetes.objects.fields import at, items

PLAN = "plan.yaml"
SETUP = "plan-setup.yaml"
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
    is_built_here: bool
    """Whether the repository evidently builds the operator, and does not only deploy it."""
    why_no_steps: str
    """If no sample can be used, the reason. The steps are then comments, which the user completes."""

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
    unfinished: FirstPlan | None = None
    rejected: Installation | None = None
    failure: NoPlan | None = None
    for installation in repository.list_installations(unused):
        path = installation.paths[0]
        if rejection := installation.find_rejection():
            rejected = rejected or installation
            unused.setdefault(path, f"the API server rejects its {rejection}")
            continue
        notes = _describe_unused(unused, path)
        try:
            plan = _write_plan(repository, installation, notes)
        except NoPlan as problem:
            failure = failure or NoPlan("; ".join([*notes, str(problem)]))
            unused.setdefault(path, str(problem))
            continue
        if not plan.why_no_steps:
            return plan
        unfinished = unfinished or plan
        unused.setdefault(path, plan.why_no_steps)
    try:
        plan = _write_plan(repository, None, _describe_unused(unused), rejected)
    except NoPlan as problem:
        if unfinished:
            return unfinished
        raise failure or NoPlan("; ".join([*_describe_unused(unused), str(problem)])) from None
    return unfinished if unfinished and plan.why_no_steps else plan


def _describe_unused(unused: Mapping[Path, str], used: Path | None = None) -> list[str]:
    return [f"{path} is not used ({reason})" for path, reason in unused.items() if path != used]


def _write_plan(
    repository: Repository, installation: Installation | None, notes: list[str], rejected: Installation | None = None
) -> FirstPlan:
    """Return the plan for one installation, or for the repository's definitions alone. Raises NoPlan.

    An installation that the API server has `rejected` stands in a comment, so that the user can correct it and take it.
    """
    installed = [*installation.manifests] if installation else []
    files = repository.list_definitions(installed)
    installed += [manifest for path in files for manifest in repository.objects[path]]
    copied = [manifest for manifest in rejected.manifests if find_defined(manifest.value)] if rejected and not installed else []
    installed += copied
    if not installed:
        raise NoPlan("found no CustomResourceDefinition, and no chart or manifests of a controller")
    own = next(iter(list_containers(installed)), None)
    samples = Samples(repository, installed)
    notes += [f"a definition is not used, since the API server rejects it ({problem})" for problem in samples.problems]
    files = [path for path in files if all(map(samples.has_definition, repository.objects[path]))]
    chosen, needed = samples.choose(str(own))
    if not (chosen or samples.definitions):
        raise NoPlan(f"{_explain_missing_sample(samples)}; write a plan yourself (`kubeproof help operators.md`)")
    deploy = []
    if installation and own:
        notes += replace_container(installed, own)[1].notes
        deploy = _write_deploy(installation, str(own))
    elif rejected:
        notes.append(
            f"correct {rejected.paths[0]}, and uncomment `deploy`: without it, the operator has no arguments or webhooks"
        )
        deploy = [f"# {line}" for line in _write_deploy(rejected, str(list_containers(rejected.manifests)[0]))]
    else:
        notes.append("found no Deployment of the operator: add its arguments to the command, and its roles to `setup`")
    for service in (sample for sample in needed if sample.value["kind"] == "Service"):
        notes.append(f"if the operator calls the Service {service.manifest.name} of {service.path}, give that a stub")
    notes += list_omissions(repository, samples, [*chosen, *needed])
    if chosen:
        steps = write_steps(repository, samples, chosen, needed, notes)
    else:
        steps = sketch_steps(next(iter(samples.definitions.values())))
    setup = [
        *(manifest.value for manifest in copied if samples.has_definition(manifest)),
        *map(make_namespace, list_missing_namespaces([*needed, *chosen])),
        *(sample.value for sample in needed),
    ]
    lines = [*(f"# Note: {' '.join(note.split())}" for note in notes), *deploy]
    if own and _watches_all_namespaces(installed, own) and samples.fit_any_namespace(chosen, needed):
        lines.append(f"namespace: {NAMESPACE}")
    if setup:
        files.append(Path(SETUP))
    if files:
        lines.append(f"setup: {json.dumps([path.as_posix() for path in files], ensure_ascii=False)}")
    executable = find_executable(repository.root, _get_command(own) if own else ())
    return FirstPlan(
        text="\n".join([*lines, "steps:", *steps, END]),
        setup=yaml.safe_dump_all(setup, sort_keys=False),
        executable=executable,
        notes=notes,
        is_built_here=repository.builds_operator() or (repository.root / executable).exists(),
        why_no_steps="" if chosen else _explain_missing_sample(samples),
    )


def _get_command(own: OwnContainer) -> Sequence[object]:
    containers = items(own.workload.value, "spec", "template", "spec", "containers")
    return next((items(container, "command") for container in containers if at(container, "name") == own.name), ())


def _explain_missing_sample(samples: Samples) -> str:
    if samples.problems:
        return f"the API server rejects each sample, such as {samples.problems[0]}"
    if samples.definitions:
        return f"no YAML file or page has a sample of {', '.join(sorted(kind for _, kind in samples.definitions))}"
    return "the operator defines no kind, and no sample has an annotation or label whose domain is in its name or source code"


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
