"""The entry point of `kubeproof check --spec`: loads a specification, and checks the files of one run against it."""

import re
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from functools import partial
from itertools import chain
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.check import earlier
from kubeproof.conformance.check.check import Open, account_for_rest, check_input, detect_format
from kubeproof.conformance.check.translated import RealTraces, RecognisedInputs, open_real_traces, recognise_inputs, refuse_format
from kubeproof.conformance.check.vocabularies import check_in_own_vocabulary
from kubeproof.conformance.proofs.custom_file import DesignFile, import_declaration, import_specification, is_file_name
from kubeproof.conformance.proofs.limits import apply_limits
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.event_lines import extract_whole_events
from kubeproof.conformance.run.reading.folders import is_folder
from kubeproof.conformance.run.reading.format import CheckedTrace, LogOptions
from kubeproof.conformance.run.reading.ndjson import (
    SeveralFiles,
    align_to_lines,
    is_regular_file,
    join_chunks,
    open_archives_around,
    read_ahead,
    read_chunks,
)
from kubeproof.conformance.run.reading.signatures import Signature
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.settings.names import suggest_similar
from kubeproof.conformance.validation.conditional import check_as_released
from kubeproof.conformance.validation.events import Event, Header, Log
from kubeproof.conformance.validation.formats.itf import is_itf, read_itf
from kubeproof.conformance.validation.formats.ndjson import EVENT_FIELDS, HEADER_FIELDS, read_ndjson
from kubeproof.conformance.validation.several import ALL
from kubeproof.models import catalogue
from kubeproof.models.logic.specification import Mutant, Specification

FORMAT = "specification"
BYTES_TO_RECOGNISE = 256
_SIGNATURE = Signature(
    *[(name,) for name in (*EVENT_FIELDS, *HEADER_FIELDS, "meta")], ("action", "args"), ("action", "state"), ("action", "changed")
)
_FIRST_FIELD = re.compile(rb'\s*\{\s*"(%s)"' % "|".join([*EVENT_FIELDS, *HEADER_FIELDS, "meta"]).encode())
_RECORDED_ANSWERS = re.compile(rb'\s*\{\s*"meta"\s*:\s*\{[^{}\n]*"server"[^{}\n]*\}\s*\}\s*(\Z|\{\s*"i")')
"""Recorded answers of etcd begin with `meta`, too. No step has the field `i`."""


@contextmanager
def open_specification(name: str, without: Sequence[str] = ()) -> Iterator[Specification]:
    """Yield the specification that ships under this name, or that of FILE.py[:NAME]. Raises InvalidInput.

    One that ships is yielded `without` some guards ("action.guard").
    """
    if is_file_name(name):
        with import_specification(name) as found:
            yield found.spec
    elif name in catalogue.NAMES:
        spec = catalogue.load(name)
        yield spec.mutated(Mutant("", "", "", without=tuple(without))) if without else spec
    else:
        hint = suggest_similar(name, catalogue.NAMES)
        raise InvalidInput("--spec", None, f"expected FILE.py[:NAME] or a specification that ships, got {name!r}{hint}")


def check_against(
    name: str,
    paths: Sequence[str],
    format_: str | None,
    limits: Limits,
    *,
    without: Sequence[str] = (),
    forbidden: Sequence[str] = (),
    cache_lag_s: float | None = None,
    jobs: int = 1,
) -> Result:
    """Check the logs of one run, or real traces that have a translation, against the specification of this name.

    The name ALL stands for those that real traces of their format can show. The guards in `without` are dropped, which tells
    whether they alone reject a trace (coverage/). `cache_lag_s` and `jobs` are as in `check_file`. A design may have
    `forbidden` hazards.
    """

    def check_logs(spec: Specification, logs: Sequence[Log]) -> CheckedTrace:
        properties = [] if without else [*spec.properties.values()]
        if not is_file_name(name):  # The others only support proofs, and are proven.
            properties = [claim for claim in properties if claim.source]
        return check_as_released(spec, logs, limits, properties)

    def check_steps(spec: Specification, texts: Sequence[_Text]) -> CheckedTrace:
        if cache_lag_s is not None:
            raise InvalidInput(paths[0], None, "expected logs of Kubernetes with --cache-lag, got steps of a specification")
        refuse_hazards()
        if name not in earlier.NAMES or without:
            return check_logs(spec, [_read_log(spec, text, limits) for text in texts])
        # A pipe can be read only once.
        kept = [(text, [*read_ahead(text.path, text.chunks)]) for text in texts if text.chunks]

        def read(vocabulary: Specification) -> list[Log]:
            return [_read_log(vocabulary, text._replace(chunks=iter(chunks)), limits) for text, chunks in kept]

        return check_in_own_vocabulary(spec, read, check_logs)

    def check_shipped(texts: Sequence[_Text]) -> CheckedTrace:
        with apply_limits(limits), open_specification(name, without) as spec:
            return check_steps(spec, texts)

    def check_real(traces: RealTraces) -> CheckedTrace:
        with apply_limits(limits), ExitStack() as stack:
            return traces.check([stack.enter_context(open_specification(each, without)) for each in traces.specifications])

    def check_custom(texts: Sequence[_Text], inputs: RecognisedInputs | None) -> CheckedTrace:
        """Only the user's file tells whether a text of no known format is meant as steps, or is a wrong log for a design."""
        with apply_limits(limits), import_declaration(name) as found:
            if isinstance(found, DesignFile):
                return check_design(found, inputs or recognise(texts))
            if inputs is None:
                return check_steps(found.spec, texts)
            raise refuse_format(name, inputs)

    def check_design(found: DesignFile, inputs: RecognisedInputs) -> CheckedTrace:
        from kubeproof.conformance.designs.checker.logs import check_against_design

        if not inputs.are_cluster_logs:
            problem = f"expected an audit log for the design {found.design.name}, got the format {inputs.format.name}"
            raise InvalidInput(inputs.recordings[0].path, None, f"{problem}: check it with no --spec")
        return check_against_design(found, inputs.recordings, limits, jobs, forbidden=forbidden, cache_lag_s=cache_lag_s)

    def recognise(texts: Sequence[_Text]) -> RecognisedInputs:
        return recognise_inputs([(text.path, text.chunks) for text in texts], format_, limits)

    def refuse_hazards() -> None:
        if forbidden:
            raise InvalidInput("--forbid", None, "expected a design and an audit log with --forbid: only a design has hazards")

    def detect() -> tuple[str, Open]:
        texts = [_open_text(path, limits) for path in paths]
        if format_ is None and all(text.has_steps(limits) for text in texts):
            if name == ALL:
                raise InvalidInput(
                    paths[0], None, "expected a real trace with --spec all, such as an audit log: name one specification"
                )
            return FORMAT, partial(check_custom, texts, None) if is_file_name(name) else partial(check_shipped, texts)
        inputs = recognise(texts)
        if is_file_name(name):
            return inputs.format.name, lambda: account_for_rest(
                check_custom(texts, inputs), inputs.format, paths, format_, limits
            )
        refuse_hazards()
        traces = open_real_traces(name, inputs, limits, LogOptions(cache_lag_s=cache_lag_s, jobs=jobs))
        return traces.format, lambda: account_for_rest(check_real(traces), inputs.format, paths, format_, limits)

    return check_input(" ".join(paths), format_ or FORMAT, detect, limits)


class _Text(NamedTuple):
    """An input and its first bytes. A folder or an archive has no `chunks`."""

    path: str
    start: bytes = b""
    chunks: Iterator[bytes] | None = None

    @property
    def is_itf(self) -> bool:
        return is_itf(self.start) or ".itf.json" in self.path

    def has_steps(self, limits: Limits) -> bool:
        """Return whether it is written in the names of a specification. So is a file of no format, which then gets that error."""
        if self.chunks is None or _RECORDED_ANSWERS.match(self.start):
            return False
        if self.is_itf or _FIRST_FIELD.match(self.start):
            return True
        return is_regular_file(self.path) and detect_format(self.path, limits) is None


def _open_text(path: str, limits: Limits) -> _Text:
    open_archives_around(path, limits)
    if is_folder(Path(path)):
        return _Text(path)
    chunks = read_chunks(path, limits)
    start = b""
    try:
        for chunk in chunks:
            start += chunk
            if len(start) >= BYTES_TO_RECOGNISE:
                break
    except SeveralFiles:
        return _Text(path)
    return _Text(path, start, chain([start], chunks))


def _read_log(spec: Specification, text: _Text, limits: Limits) -> Iterator[Header | Event]:
    path, _, chunks = text
    assert chunks is not None
    yield Header(path, None)  # It names the file in messages about an empty one.
    if text.is_itf:
        yield from read_itf(spec, path, join_chunks(path, chunks))
    else:
        yield from read_ndjson(path, extract_whole_events(path, align_to_lines(chunks, path, limits), _SIGNATURE))
