"""Reports the owners of pods that could not be explored, and the applications that are not rendered.

A custom resource may create pods through an operator that kubeproof does not know, or that a built-in workload (its *stand-in*)
imitates only roughly. A pass would then be a false guarantee. So each event that depends on it gets a gap, which
tells the user how to accept the omission (`accepted`). In a pull request, it is only named as not checked.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from kubeproof.conformance.manifests.model.events import parse_event
from kubeproof.conformance.manifests.reading.accepted import (
    ANNOTATION,
    FILE,
    LEFT_OUT,
    Acceptance,
    advise_acceptance,
    advise_annotation,
    format_entry,
    read_annotations,
)
from kubeproof.conformance.manifests.review.citing import WrittenField, cite
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.gaps import Doubt, Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Refusal
from kubeproof.conformance.systems.kubernetes.inputs.custom_kinds.custom import LeftOut
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import refer_to
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import FailedDownload, Unavailable, Unevaluated
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import CHART
from kubeproof.conformance.systems.kubernetes.inputs.rendering.confirming import BrokenMachine
from kubeproof.conformance.systems.kubernetes.inputs.repository.application_names import name_application
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_object_name

NAMED_MAX = 3


def find_unaccepted(left_out: Sequence[LeftOut], accepted: Sequence[Acceptance], event: str) -> list[LeftOut]:
    """Return the omissions from an event that the user has not accepted."""
    return [owner for owner in left_out if not any(acceptance.covers(LEFT_OUT, event, [owner.ref]) for acceptance in accepted)]


def report_left_out(left_out: Sequence[LeftOut]) -> Gap:
    """Return the gap for what was not explored, with the lines that accept it."""
    by_ref = {owner.ref: owner for owner in reversed(left_out)}
    owners = [by_ref[ref] for ref in dict.fromkeys(owner.ref for owner in left_out)]
    texts = [describe(owner) for owner in owners[:NAMED_MAX]]
    if len(owners) > NAMED_MAX:
        texts.append(format_count(len(owners) - NAMED_MAX, "other"))
    names: dict[str, list[str]] = {}
    for omitted in owners:
        names.setdefault(omitted.ref.kind.lower(), []).append(omitted.ref.name)
    objects = [f"{kind}/{own[0] if len(own) == 1 and own[0] else '*'}" for kind, own in names.items()]
    entries = ", ".join(f'{{ property = "{LEFT_OUT}", object = "{pattern}", reason = "REASON" }}' for pattern in objects)
    reason = (
        f"not explored: {join_with_and(texts)}. To accept that, annotate {'it' if len(owners) == 1 else 'each'} with "
        f'`{ANNOTATION}: "{LEFT_OUT}: REASON"`, or add to kubeproof.toml `accept = [{entries}]`'
    )
    places = [(owner.origin.file, owner.origin.line) for owner in owners if owner.origin]
    return Gap(GapKind.UNREAD, reason, place=next(iter(places), None), doubts=tuple(map(_make_doubt, owners)))


def _make_doubt(owner: LeftOut) -> Doubt:
    ref = owner.ref
    place = None
    if origin := owner.origin:
        place = cite(WrittenField(origin, ("kind",)), None) or Place("", origin.file, origin.line, origin.foreign_source)
    sentence = f"{format_object_name(ref.kind, ref.name, ref.namespace)} is not explored"
    return Doubt(sentence, (owner.reason,), (advise_annotation(LEFT_OUT),), place, format_entry(LEFT_OUT, ref))


def is_accepted(application: Application, name: str, accepted: Sequence[Acceptance]) -> bool:
    """Whether the user accepts a pseudo property for a whole application. Raises InvalidInput."""
    ref = refer_to_application(application)
    if owner := application.owner:
        accepted = [*accepted, *read_annotations(ref, owner.origin, owner.metadata.get("annotations"))]
    return any(acceptance.covers(name, "", [ref]) for acceptance in accepted)


def refer_to_application(application: Application) -> Ref:
    """Return the object that stands for a whole application: its owner, or else its path."""
    return refer_to(application.owner) if application.owner else Ref(FILE, "", application.name)


def report_application(application: Application, error: InvalidInput, accepted: Sequence[Acceptance]) -> Iterator[Gap]:
    """Yield the gap for an error of a whole application, unless the user accepts that for it. Raises InvalidInput."""
    file, line, problem = error.args
    if isinstance(error, BrokenMachine):
        yield error.fault.make_gap((file, line))
        return
    own = application
    if application.chart and not application.owner and Path(file).name == CHART and isinstance(error, Unavailable):
        # No file of values supplies a dependency, so this is one problem of the chart, which one entry accepts.
        application = replace(application, name=application.chart.folder)
    doubt = Doubt(f"{name_application(application.name)} is not checked", (problem,), place=Place("", file, line, error.source))
    if error.advice:
        doubt = doubt._replace(why=(error.gist,), fixes=(error.advice,))
    # A pattern is written for what no run renders, and must not cover what only this run has failed to download or evaluate.
    allows_pattern = application.owner and not isinstance(error, FailedDownload | Unevaluated)
    if isinstance(error, FailedDownload) and not error.is_refused:
        yield Gap(GapKind.FAILED_WORK, str(error), place=(file, line), doubts=(doubt,))
        return
    entries = [entry for entry in accepted if allows_pattern or entry.name]
    if not (is_accepted(own, LEFT_OUT, entries) or is_accepted(application, LEFT_OUT, entries)):
        ref = refer_to_application(application)
        doubt = doubt._replace(accept=format_entry(LEFT_OUT, ref))
        yield Gap(GapKind.UNREAD, f"{error}. {advise_acceptance(LEFT_OUT, ref)}", place=(file, line), doubts=(doubt,))


def report_refusal(application: Application, refusal: Refusal, accepted: Sequence[Acceptance]) -> Iterator[Gap]:
    """Yield the gap for a refusal that is not certain. A mistake of a file has the same one in all applications."""
    error = InvalidInput(refusal.file, refusal.line, refusal.problem)
    if refusal.is_of_file:
        return report_file(error, f"{refusal.file} may stop the deployment", accepted)
    return report_application(application, error, ())


def report_file(error: InvalidInput, sentence: str, accepted: Sequence[Acceptance], fixes: tuple[str, ...] = ()) -> Iterator[Gap]:
    """Yield the gap for an error of a file, unless the user accepts that for it by name."""
    file, line, _ = error.args
    ref = Ref(FILE, "", file)
    if not any(entry.name and entry.covers(LEFT_OUT, "", [ref]) for entry in accepted):
        doubt = Doubt(sentence, (error.gist,), fixes, Place("", file, line), format_entry(LEFT_OUT, ref))
        yield Gap(GapKind.UNREAD, f"{error}. {advise_acceptance(LEFT_OUT, ref)}", place=(file, line), doubts=(doubt,))


def describe(left_out: LeftOut) -> str:
    """Describe an omitted owner: its name, where it is defined, and why it is omitted."""
    ref = left_out.ref
    location = f"{left_out.origin}: " if left_out.origin else ""
    return f"{format_object_name(ref.kind, ref.name, ref.namespace)} ({location}{left_out.reason})"


def list_event_names(event: str) -> set[str]:
    """Return the single events of which an event consists."""
    names = {name.strip() for name in re.split("[+,]", event)}
    if any(stage.versions for stage in parse_event(event)):
        names.add("rollout")  # also a bad one, one that is undone, and that of a failover
    return names


def depends_on(event: str, left_out: LeftOut) -> bool:
    """Return whether an omission matters in an event."""
    return not left_out.events or "install" in left_out.events or not list_event_names(event).isdisjoint(left_out.events)
