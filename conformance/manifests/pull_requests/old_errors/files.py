"""Renders the versions of an application without the files that are broken on both sides."""

import os
import re
from collections.abc import Hashable
from contextlib import chdir
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.manifests.pull_requests.base import render_application
from kubeproof.conformance.manifests.pull_requests.old_errors.proposal import Proposal, list_causes
from kubeproof.conformance.manifests.reading.accepted import FILE
from kubeproof.conformance.manifests.reading.left_out import refer_to_application
from kubeproof.conformance.manifests.review.risks import RENDERED
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.custom_kinds.custom import LeftOut
from kubeproof.conformance.systems.kubernetes.inputs.digests import digest_files
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import refer_to
from kubeproof.conformance.systems.kubernetes.inputs.helm.chart_copies import ACTION
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import Unavailable
from kubeproof.conformance.systems.kubernetes.inputs.parsing.salvage import salvage_file
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import FailedBuild
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

FILES_MAX = 10
"""Each broken file takes another build."""
LITERAL = re.compile(rb"""`[^`]*`|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'""")
QUOTE = re.compile(rb"""[`"']""")
CONTEXT = re.compile(rb"[.$]|\b(?:include|template|tpl|define|block|lookup)\b")
"""What lets an action of a template depend on anything but its own text, or affect other templates."""


class _Failure(NamedTuple):
    error: InvalidInput
    causes: frozenset[Hashable]
    files: tuple[str, ...]
    loses_objects: bool = True


def set_files_aside(proposal: Proposal, base: Path) -> None:
    """Render both versions, the old one in the folder `base`. Raises InvalidInput for a new error, and Unavailable."""
    former: list[_Failure] = []
    if proposal.old and proposal.old.error:
        with chdir(base):
            proposal.old, former = _render_rest(proposal, proposal.old)
    proposal.new, failures = _render_rest(proposal, proposal.new)
    versions = [[each.value for each in side.manifests or ()] for side in (proposal.old, proposal.new) if side]
    for error, causes, files, loses_objects in failures:
        if not loses_objects and not (base / files[0]).exists():  # A new file has only placeholders.
            continue
        refs = [Ref(FILE, "", name) for name in files] or [refer_to_application(proposal.new)]
        # A command has no trivial input that could show whether it works on this machine.
        is_old = not proposal.settings.command and any(causes <= other.causes for other in former)
        is_same = is_old and proposal.new.chart and files and versions[0] == versions[-1] and _is_constant(files[0], base)
        excuse = proposal.excuse(error, RENDERED, refs[0], is_old=is_old, hides_change=not is_same)
        if not files:
            raise Unavailable(error.args[0], error.line, f"it has an error, {excuse}: {error.args[2]}")
        for ref in refs if loses_objects else ():
            proposal.left_out[ref] = LeftOut(ref, None, f"it has an error, {excuse}: {error}")
            if versions[0] == versions[-1] or digest_files([Path(ref.name)]) != digest_files([base / ref.name]):
                proposal.changed.add(ref)


def _is_constant(template: str, base: Path) -> bool:
    """Whether every Helm that can render a template gives the same for it on both sides."""
    if digest_files([Path(template)]) != digest_files([base / template]):
        return False
    actions = [LITERAL.sub(b" ", action) for action in ACTION.findall(Path(template).read_bytes())]
    # An action goes on after a "}}" in a string, so what follows an open quote is not known.
    return not any(QUOTE.search(action) or CONTEXT.search(action) for action in actions)


def _render_rest(proposal: Proposal, application: Application) -> tuple[Application, list[_Failure]]:
    """Render an application without each file at which it fails. A deployer in the cluster would apply none of it."""
    failures: list[_Failure] = []
    while True:
        application = render_application(application, proposal.settings, proposal.limits).application
        error = application.error
        if not error or isinstance(error, Unavailable):
            return application, failures
        is_divisible = application.manifests is None and not proposal.settings.command
        if is_divisible and not (application.chart or application.kustomization) and all(map(os.path.isfile, application.files)):
            return _read_documents(proposal, application)
        if not (is_divisible and isinstance(error, FailedBuild) and error.files and len(failures) < FILES_MAX):
            return application, [*failures, _Failure(error, list_causes(error), ())]
        failures.append(_Failure(error, error.causes, error.files))
        emptied = (*application.emptied, *error.files)
        chart = application.chart._replace(emptied=emptied) if application.chart else None
        application = replace(application, error=None, chart=chart, emptied=emptied)


def _read_documents(proposal: Proposal, application: Application) -> tuple[Application, list[_Failure]]:
    """Read plain files. A template yields to the object of the same name, which may have been made of it."""
    salvages = {name: salvage_file(name, proposal.limits) for name in application.files}
    manifests = [each for salvage in salvages.values() for each in salvage.manifests]
    written = {*map(refer_to, manifests)}
    failures = []
    for name, salvage in salvages.items():
        templates = [each for each in salvage.templates if refer_to(each) not in written]
        manifests += templates
        loses_objects = not salvage.is_whole or templates != salvage.templates
        failures += [
            _Failure(error, frozenset([(name, cause)]), (name,), loses_objects) for cause, error in salvage.errors.items()
        ]
    read = replace(application, error=None, files=(), manifests=tuple(manifests), sources=tuple(application.list_sources()))
    return render_application(read, proposal.settings, proposal.limits).application, failures
