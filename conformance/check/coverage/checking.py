"""Checks the claims about the real traces of a specification, in the way that `kubeproof check --spec` checks a user's."""

import os
import time
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from kubeproof.conformance.check.coverage.claims import FOLDER, Claims, Recording, load_claims, measure_coverage
from kubeproof.conformance.check.coverage.edits import NotApplicable, apply_changes
from kubeproof.conformance.check.coverage.environment import check_environment
from kubeproof.conformance.check.coverage.replayed import check_replayed
from kubeproof.conformance.check.specification import check_against
from kubeproof.conformance.run.disk.unfinished import PACKAGE
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import read_text
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.properties import AS_EXPECTED
from kubeproof.models import catalogue

_UNFINISHED = (GapKind.LIMIT, GapKind.FAILED_WORK)


def check_coverage(name: str, limits: Limits, *, sample: int | None = None, folder: Path = FOLDER) -> Result:
    """Check all claims about a specification, or those about its first few recordings and guards."""
    started = time.perf_counter()
    subject = f"traces of {name}"
    spec = catalogue.load(name)
    account = Account()
    try:
        claims = load_claims(spec, folder)
        recordings = claims.recordings[:sample]
        guards = [*claims.guards][:sample]
        for recording in recordings:
            account.extend(check_recording(name, recording, limits, folder))
        for guard in guards:
            account.extend(check_edit(name, claims, guard, limits, folder))
    except InvalidInput as error:
        return error.make_result(subject, "check", CheckDetails(spec=name))
    coverage = measure_coverage(spec, claims)
    actions = f"{len(Claims(recordings).list_actions())} of {coverage.actions.total} actions occur"
    message = f"{actions}, {len(guards)} of {coverage.guards.total} guards reject an edit"
    decision = decide(account)
    files = [os.path.relpath(folder / recording.files[0], PACKAGE) for recording in recordings]
    details = CheckDetails(spec=name, recordings=len(recordings), recorded_files=files)
    seconds = time.perf_counter() - started
    return decision.make_result(subject, "check", details, message=decision.explain() or message, seconds=seconds)


def check_recording(name: str, recording: Recording, limits: Limits, folder: Path = FOLDER) -> Account:
    """Check that a recording holds, and that its actions occur."""
    paths = [str(folder / file) for file in recording.files]
    result = check_replayed(name, paths, limits) if recording.replayed else _check_trace(recording, name, paths, limits)
    expected = Verdict.UNKNOWN if recording.outside else Verdict.HOLDS
    account = _expect_actions(recording.actions, result, recording.files[0], expected=expected)
    if recording.environment:
        result = check_environment(name, paths, limits)
        what = f"the environment in {recording.files[0]}"
        account.extend(_expect_actions(recording.environment, result, what, expected=Verdict.HOLDS))
    return account


def check_edit(name: str, claims: Claims, guard: str, limits: Limits, folder: Path = FOLDER) -> Account:
    """Check that the specification rejects the edit for a guard, and accepts it without that guard. Raises InvalidInput."""
    edit = claims.guards[guard]
    recording = claims.get_recording(edit)
    check = check_environment if edit.environment else partial(_check_trace, recording)
    with TemporaryDirectory(prefix="kubeproof-") as temporary:
        if recording.replayed:
            check = partial(check_replayed, changes=edit.changes)
            paths = [str(folder / edit.file)]
        else:
            paths = write_edited(claims, guard, Path(temporary), folder)
        account = _expect(check(name, paths, limits), f"the edit for {guard}", expected=Verdict.VIOLATED)
        weakened = check(name, paths, limits, [guard])
    account.extend(_expect(weakened, f"the edit for {guard}, without that guard", expected=Verdict.HOLDS))
    return account


def write_edited(claims: Claims, guard: str, target: Path, folder: Path = FOLDER) -> list[str]:
    """Write the file that the edit for a guard changes, and return all paths of its recording. Raises InvalidInput."""
    edit = claims.guards[guard]
    original = folder / edit.file
    edited = target / original.name.removesuffix(".gz")
    try:
        edited.write_bytes(apply_changes(read_text(str(original)).decode(), edit.changes).encode())
    except NotApplicable as error:
        raise InvalidInput(str(original), None, f"expected that the edit for {guard} fits: {error}") from None
    return [str(edited if file == edit.file else folder / file) for file in claims.get_recording(edit).files]


def _check_trace(recording: Recording, name: str, paths: Sequence[str], limits: Limits, without: Sequence[str] = ()) -> Result:
    return check_against(name, paths, None, limits, without=without, cache_lag_s=recording.cache_lag)


def _expect_actions(actions: Sequence[str], result: Result, what: str, *, expected: Verdict) -> Account:
    account = _expect(result, what, expected=expected)
    counts = result.get_details(CheckDetails).actions or {}
    missing = [action for action in actions if not counts.get(action)]
    if missing and result.verdict is expected and not account.gaps:
        account.findings.append(Finding(AS_EXPECTED, f"{what} has no step of {', '.join(missing)}"))
    return account


def _expect(result: Result, what: str, *, expected: Verdict) -> Account:
    unfinished = [gap._replace(properties=(AS_EXPECTED,)) for gap in result.gaps if gap.kind in _UNFINISHED]
    if result.verdict is expected and not (unfinished and expected is Verdict.UNKNOWN):
        return Account([AS_EXPECTED])
    if unfinished:
        return Account(gaps=unfinished)
    return Account(findings=[Finding(AS_EXPECTED, f"{what}: expected {expected}, got {result.verdict}: {result.message}")])
