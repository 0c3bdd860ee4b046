"""Reads a changed application. If that fails, it sets aside the old and accepted errors, and reads it again."""

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

from msgspec import structs

from kubeproof.conformance.manifests.pull_requests.old_errors.files import set_files_aside
from kubeproof.conformance.manifests.pull_requests.old_errors.objects import omit_object, set_objects_aside
from kubeproof.conformance.manifests.pull_requests.old_errors.proposal import Proposal, list_causes
from kubeproof.conformance.manifests.reading.left_out import describe, refer_to_application
from kubeproof.conformance.manifests.reading.reading import Inputs
from kubeproof.conformance.manifests.review.risks import OBJECTS_ACCEPTED, RENDERED
from kubeproof.conformance.manifests.settings import Settings
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.applying.updates import NotReplaced
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import find_pod_template
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import refer_to
from kubeproof.conformance.systems.kubernetes.inputs.gitops.substitution import Unresolved
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import Incomplete, Unavailable, Unevaluated
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import InvalidField
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.objects.references import make_ref

Reader = Callable[[Settings, Application, Application | None], Inputs]


def read_change(read: Reader, proposal: Proposal, base: Path) -> Inputs:
    """Read a changed application, whose old version was rendered in the folder `base`.

    Raises Incomplete if the change loses coverage, Unavailable if neither side can be checked, InvalidInput and LimitReached.
    """
    try:
        return read(proposal.settings, proposal.new, proposal.old)
    except NotReplaced, Incomplete:
        raise
    except InvalidInput:
        has_variables = _admit_variables(proposal)
    set_files_aside(proposal, base)
    proposal.settings = structs.replace(proposal.settings, command=None)
    if error := proposal.new.error:
        if proposal.old and not proposal.old.error and not isinstance(error, Incomplete | Unevaluated):
            raise Incomplete(error.args[0], error.line, f"the base is rendered, and the change is not: {error.args[2]}")
        raise error
    set_objects_aside(proposal, has_variables=has_variables)
    return _add_omissions(_read_rest(read, proposal), proposal)


def _admit_variables(proposal: Proposal) -> bool:
    """Take the unknown variables of Flux for placeholders if the base has some, and return whether it has."""
    if not proposal.old or not isinstance(proposal.old.error, Unresolved):
        return False
    proposal.old = replace(proposal.old, error=None)
    if isinstance(proposal.new.error, Unresolved):
        proposal.new = replace(proposal.new, error=None)
    return True


def _read_rest(read: Reader, proposal: Proposal) -> Inputs:
    """Read the change without the objects that are only invalid among the others, as a claim is that exceeds a LimitRange."""
    while True:
        former = None
        try:
            if proposal.old:
                read(structs.replace(proposal.settings, ignore_unknown_fields=True), proposal.old, None)
        except Incomplete:
            raise
        except InvalidInput as error:
            former = error
        try:
            inputs = read(proposal.settings, proposal.new, None if former else proposal.old)
        except NotReplaced, Incomplete:
            raise
        except InvalidInput as error:
            _omit_culprit(proposal, error, is_old=former is not None and list_causes(error) <= list_causes(former))
            continue
        if former is None:
            return inputs
        note = f"its rollout from the base is not checked, since that is unusable: {former}"
        return replace(inputs, base_error=str(former), notes=(note, *inputs.notes))


def _omit_culprit(proposal: Proposal, error: InvalidInput, *, is_old: bool) -> None:
    """Omit the object of an old or accepted error. Raises Unavailable if it has none, and InvalidInput for another error."""
    where, line, problem = error.args
    for manifest in proposal.new.manifests or ():
        if isinstance(error, InvalidField) and manifest.origin == error.manifest.origin:
            excuse = proposal.excuse(error, OBJECTS_ACCEPTED, refer_to(manifest, proposal.new.namespace), is_old=is_old)
            omit_object(proposal, manifest, f"it is invalid, {excuse}: {problem}")
            return
    excuse = proposal.excuse(error, RENDERED, refer_to_application(proposal.new), is_old=is_old)
    raise Unavailable(where, line, f"it has an error, {excuse}: {problem}")


def _add_omissions(inputs: Inputs, proposal: Proposal) -> Inputs:
    changed = {*proposal.changed}
    if all(make_ref(value) in proposal.guessed for value in inputs.objects if find_pod_template(value)):
        # The change may break the pods that are set aside, and no others are explored.
        changed.update(proposal.left_out)
    return replace(
        inputs,
        left_out=(*inputs.left_out, *[owner for ref, owner in proposal.left_out.items() if ref in changed]),
        changed={*inputs.changed, *changed},
        risks=(*inputs.risks, *proposal.facts),
        guessed=proposal.guessed,
        not_modelled=(*map(describe, proposal.left_out.values()), *proposal.remarks, *inputs.not_modelled),
    )
