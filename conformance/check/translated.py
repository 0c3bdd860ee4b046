"""Recognises the real traces that `kubeproof check --spec` translates itself, such as audit logs, and finds their reader."""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from functools import partial
from itertools import tee
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.catalogue import load_formats, load_joint_check, load_translations
from kubeproof.conformance.check.check import recognise_merged
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.folders import find_root
from kubeproof.conformance.run.reading.format import AnyFormat, CheckedTrace, FolderFormat, LogOptions, Recording
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import suggest_similar
from kubeproof.conformance.validation.checking import check_logs
from kubeproof.conformance.validation.events import Log
from kubeproof.conformance.validation.several import ALL, sum_up
from kubeproof.conformance.validation.translation import CheckTranslated
from kubeproof.models import catalogue
from kubeproof.models.logic.specification import Specification

NAMES_SHOWN = 3
"""An error lists the specifications of a format if it has at most so many."""


class RealTraces(NamedTuple):
    """Inputs of one format, the names of the specifications that are asked for, and the function that checks these."""

    format: str
    specifications: Sequence[str]
    check: Callable[[Sequence[Specification]], CheckedTrace]


class RecognisedInputs(NamedTuple):
    """Inputs of one format."""

    format: AnyFormat
    recordings: Sequence[Recording]
    starts_with_folder: bool

    @property
    def are_cluster_logs(self) -> bool:
        """Whether they are logs of Kubernetes, the only format that is checked against several specifications at once."""
        return load_joint_check(self.format) is not None


def recognise_inputs(
    inputs: Sequence[tuple[str, Iterator[bytes] | None]], format_: str | None, limits: Limits
) -> RecognisedInputs:
    """Find the format of some inputs. Each is a path, with its text if that is already being read. Raises InvalidInput."""
    found = [(path, *_recognise(path, format_, limits, chunks)) for path, chunks in inputs]
    _, first, _ = found[0]
    for path, row, _ in found:
        if row is not first:
            raise InvalidInput(path, None, f"expected a trace of the format {first.name} with --merge, got {row.name}")
    return RecognisedInputs(first, [Recording(path, blocks) for path, _, blocks in found], inputs[0][1] is None)


def open_real_traces(name: str, inputs: RecognisedInputs, limits: Limits, options: LogOptions) -> RealTraces:
    """Prepare the check of some inputs against the specification `name`, or against ALL. Raises InvalidInput."""
    first, recordings, _ = inputs
    first_path = recordings[0].path
    joint = load_joint_check(first)
    translations = load_translations(first)
    known = _list_known(first)
    names = [each for each in catalogue.NAMES if each in known and name in (each, ALL)]
    if joint and name in joint.not_shown:
        raise InvalidInput("--spec", None, f"no log can show {name}: {joint.not_shown[name]}")
    if not names:
        raise refuse_format(name, inputs)
    if joint:
        return RealTraces(first.name, names, lambda specs: joint.check(specs, recordings, limits, options))
    if options.cache_lag_s is not None:
        raise InvalidInput(first_path, None, f"expected logs of Kubernetes with --cache-lag, got {first.name}")
    check_each = partial(_check_each, translations, first.name, recordings, limits)
    return RealTraces(first.name, names, lambda specs: sum_up(check_each(specs)) if name == ALL else check_each(specs)[name])


def refuse_format(name: str, inputs: RecognisedInputs) -> InvalidInput:
    """Return the error for inputs that cannot be checked against the specification `name`."""
    what = "a folder or an archive" if inputs.starts_with_folder else f"the format {inputs.format.name}"
    return InvalidInput(inputs.recordings[0].path, None, _explain_mismatch(name, what, _list_known(inputs.format)))


def _list_known(format_: AnyFormat) -> Collection[str]:
    """Return the specifications that ship and are about a format."""
    joint = load_joint_check(format_)
    return joint.names if joint else load_translations(format_).keys()


def _recognise(
    path: str, format_: str | None, limits: Limits, chunks: Iterator[bytes] | None
) -> tuple[AnyFormat, Iterator[bytes]]:
    """Return the format of an input, and its text. A folder is one of logs, unless a format with translations has it."""
    folders = [row for row in load_formats() if isinstance(row, FolderFormat) and format_ in (None, row.name)]
    for folder in folders if chunks is None else ():
        if load_translations(folder) and folder.recognises(find_root(Path(path)), limits):
            return folder, iter(())
    row, _, blocks = recognise_merged(path, format_, limits, chunks)
    return row, blocks


def _explain_mismatch(name: str, what: str, known: Collection[str]) -> str:
    if name == ALL:
        return f"expected a trace that a specification is about, got {what}: check it with no --spec"
    choices = [f"--spec {other}" for other in known] if len(known) <= NAMES_SHOWN else [f"--spec {ALL}"]
    hint = "" if name in catalogue.NAMES else suggest_similar(name, [*known, ALL])
    return f"expected steps of {name}, got {what}: check it with {' or '.join([*choices, 'no --spec'])}{hint}"


def _check_each(
    translations: Mapping[str, CheckTranslated],
    format_: str,
    recordings: Sequence[Recording],
    limits: Limits,
    specifications: Sequence[Specification],
) -> dict[str, CheckedTrace]:
    """Translate the inputs for one specification after the other. A pipe can be read only once, so each gets a copy."""
    copies = [tee(blocks, len(specifications)) for _, blocks in recordings]
    results = {}
    for index, spec in enumerate(specifications):
        own = [Recording(path, blocks[index]) for (path, _), blocks in zip(recordings, copies, strict=True)]
        results[spec.name] = translations[spec.name](format_, own, limits, partial(_check_log, spec, limits))
    return results


def _check_log(spec: Specification, limits: Limits, log: Log) -> CheckedTrace:
    # Only specifications that ship have translations, and their properties are proven for every run.
    return check_logs(spec, [log], limits, ())
