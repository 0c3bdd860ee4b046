"""The file of accepted differences, with which `check`, each `conform` and `explore --node` fail only for what is new.

It is TOML, with a line for each difference: its key (run/settings/acceptance.py), and any text. One more lists the absent
features. Those that only the themes of recorded responses show have a list of their own, which a file for fewer requests lacks.
A run is always judged by the file as it was before, so an update that is left in a CI job hides nothing.

No run can tell that it has met all the differences that a too wide key has covered. So an update also reads the entries that
earlier ones have turned into comments, and gives their reasons to the narrow keys that it finds only now.
"""

import tomllib
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from msgspec import structs

from kubeproof.conformance.commands.configuration import OWN_FILE, read_source
from kubeproof.conformance.commands.job import CheckInput, Job
from kubeproof.conformance.commands.options import reject_option
from kubeproof.conformance.commands.toml_lines import find_line, reject_syntax
from kubeproof.conformance.run.disk.files import write_atomically
from kubeproof.conformance.run.disk.output_kinds import ACCEPTED
from kubeproof.conformance.run.disk.replacing import Input, Output, list_mentioned, require_replaceable
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import decide
from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.features import AcceptedDifferences, Feature, Support
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.acceptance import NO_NEW_DIFFERENCE, accept_keys, read_property
from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.run.settings.properties import restore_account
from kubeproof.conformance.run.text.english import shortened

MESSAGE_MAX = 200
ABSENT = "absent"
ABSENT_IN_THEMES = "absent_in_themes"


def add_acceptance(jobs: Sequence[Job], path: str | None, *, updates: bool) -> list[Job]:
    """Return the jobs of one command, which accept the differences in a file, if there is one. Raises InvalidInput."""
    if path is None:
        if updates:
            raise reject_option("--update-accepted", "expected --accepted FILE with --update-accepted")
        return [*jobs]
    if updates:
        inputs = [Input(OWN_FILE), *[each for job in jobs for each in list_mentioned(job.subject)]]
        require_replaceable([Output("--accepted", path, ACCEPTED)], inputs)
    file = _AcceptedFile(path, len(jobs), updates=updates)
    return [job._replace(judge=partial(file.judge, job.judge), is_local=True, fingerprint=lambda: None) for job in jobs]


class _AcceptedFile:
    """Collects the differences of all jobs, since only the last one knows which have not occurred."""

    def __init__(self, path: str, jobs: int, *, updates: bool) -> None:
        self._path = path
        self._updates = updates
        self._jobs = jobs
        self._reasons: dict[str, str] = {}
        self._absent: dict[str, list[str]] = {}
        if not updates or Path(path).exists():
            self._reasons, self._absent = _read_file(path)
        self._removed = _read_removed(path) if updates else {}
        self._known_absent = {name for names in self._absent.values() for name in names}
        self._found: dict[str, str] = {}
        self._tested: set[str] = set()
        self._too_wide: dict[str, list[str]] = {}
        self._results: list[Result] = []

    def judge(self, check: CheckInput, subject: str, limits: Limits) -> Result:
        with accept_keys(self._reasons, self._known_absent, self._removed) as acceptance:
            result = check(subject, limits)
        if result.verdict is Verdict.INVALID:
            return result
        found = acceptance.found
        self._found = found | self._found
        self._tested |= acceptance.tested
        for wide, narrow in acceptance.too_wide.items():
            self._too_wide.setdefault(wide, []).extend(narrow)
        self._results.append(result)
        accepted = [key for key in found if key in self._reasons]
        new = [key for key in found if key not in self._reasons]
        too_wide = {wide: narrow for wide, narrow in acceptance.too_wide.items() if wide in self._reasons}
        comparison = AcceptedDifferences(self._path, accepted, new, too_wide=too_wide)
        if len(self._results) == self._jobs:
            comparison = structs.replace(comparison, gone=self._list_gone(), is_updated=self._updates)
        if comparison.is_updated:
            _update_file(self._path, self._found, comparison.gone, self._too_wide, _list_absent(self._results))
        result = self._require_features(result)
        details = result.details | Details(accepted_differences=comparison)
        if result.verdict is Verdict.VIOLATED and details.properties:  # What is violated is a new difference.
            details.properties = {name: verdict for name, verdict in details.properties.items() if name != NO_NEW_DIFFERENCE}
        return replace(result, details=details)

    def _require_features(self, result: Result) -> Result:
        """Return the result with a gap for the features that have become absent. They are not wrong, but no longer checked."""
        absent = [name for key, names in _list_absent([result]).items() if key in self._absent for name in names]
        lost = [name for name in absent if name not in self._known_absent]
        if not lost:
            return result
        reason = f"no longer served: {join_names(lost)}; if that is intended, --update-accepted notes it in {self._path}"
        gap = Gap(GapKind.FAILED_WORK, reason, (NO_NEW_DIFFERENCE,))
        if result.verdict is Verdict.VIOLATED:
            return replace(result, gaps=(*result.gaps, gap))
        account = restore_account(result)
        account.gaps.append(gap)
        return decide(account).make_result(result.subject, result.kind, result.details, seconds=result.seconds)

    def _list_gone(self) -> list[str]:
        """Return the keys that the work would have shown, and has not. A gap may hide any difference of its properties."""
        gaps = [gap for result in self._results for gap in result.gaps]
        missing = [key for key in self._reasons if key in self._tested and key not in self._found and key not in self._too_wide]
        return [key for key in missing if not any(gap.properties is None or read_property(key) in gap.properties for gap in gaps)]


def _get_features(result: Result) -> Sequence[Feature]:
    return getattr(result.details, "features", None) or ()


def _list_absent(results: Sequence[Result]) -> dict[str, list[str]]:
    """Return the absent features by their key in the file. A key is omitted if the results have no such features at all."""
    absent: dict[str, set[str]] = {}
    for row in (row for result in results for row in _get_features(result)):
        names = absent.setdefault(ABSENT_IN_THEMES if row.theme else ABSENT, set())
        if row.support is Support.ABSENT:
            names.add(row.name)
    return {key: sorted(absent[key]) for key in sorted(absent)}


def _read_file(path: str) -> tuple[dict[str, str], dict[str, list[str]]]:
    """Return the text of each key, and the lists of absent features. Without a list, no feature counts as lost."""
    if not Path(path).is_file():
        raise InvalidInput(path, None, "expected a file of accepted differences, found none: --update-accepted writes it")
    try:
        text = read_source(Path(path))
        reasons = tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        raise reject_syntax(path, error) from None
    except (ValueError, RecursionError) as error:
        raise InvalidInput(path, None, f"not valid TOML: {error}") from None
    absent = {key: reasons.pop(key) for key in (ABSENT, ABSENT_IN_THEMES) if key in reasons}
    for key, names in absent.items():
        if not (isinstance(names, list) and all(isinstance(name, str) for name in names)):
            raise InvalidInput(path, find_line(text, (key,)), f"{key}: expected a list with the names of features")
    for key, reason in reasons.items():
        if not isinstance(reason, str):
            raise InvalidInput(path, find_line(text, (key,)), f'{shortened(key)}: expected a line such as "KEY" = "REASON"')
    return reasons, absent


def _read_removed(path: str) -> dict[str, str]:
    from kubeproof.conformance.commands.accepted_text import read_removed

    return read_removed(read_source(Path(path))) if Path(path).exists() else {}


def _update_file(
    path: str,
    found: Mapping[str, str],
    gone: Sequence[str],
    too_wide: Mapping[str, Sequence[str]],
    absent: Mapping[str, Sequence[str]],
) -> None:
    """Add and remove differences. The file is read again, since the user may have edited it during a long run."""
    from kubeproof.conformance.commands.accepted_text import update_text

    text = ""
    reasons: dict[str, str] = {}
    lists: dict[str, list[str]] = {}
    if Path(path).exists():
        reasons, lists = _read_file(path)
        text = Path(path).read_bytes().decode()
    added = {key: shortened(message, MESSAGE_MAX) for key, message in found.items() if key not in reasons}
    for written in _read_removed(path), reasons:
        added |= {key: written[wide] for wide, narrow in too_wide.items() for key in narrow if key in added and wide in written}
    absent = absent or lists
    updated = update_text(text, added, {*gone, *too_wide, *(lists.keys() - absent.keys())}, absent)
    with write_atomically(path, "--accepted") as file:
        file.write(updated.encode(errors="replace"))
