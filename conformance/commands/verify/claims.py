"""The claims of the main job, which choose its costly checks (`kubeproof verify --shipped --quick`).

For each proven safety property, claims.tsv has a mistake in impl/ that breaks it, and a check that then reports a violation. A
test plants these mistakes. A property may have several rows. A row without a check says why there is none. parts.py lists the
few checks of the job's other claims.
"""

from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.commands.verify.changes import has_expected_outcome
from kubeproof.conformance.commands.verify.components import list_specifications
from kubeproof.conformance.commands.verify.parts import Part
from kubeproof.conformance.report.fields import get_kept_time
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails
from kubeproof.conformance.run.results.result import InvalidInput, Result

CLAIMS = Path(__file__).with_name("claims.tsv")
NO_CODE = "no code: "
"""It starts the reason for a property that no code of the reference could break."""
NO_CHECK = "no check: "
"""It starts the reason for a property that the reference could break unnoticed."""
SUBJECT = "safety properties"
RAFT_SEEDS = "raft, varied"
"""The subject of the one result for all simulations of Raft."""


class Row(NamedTuple):
    """A mistake, which replaces the only `old` in a file. Without a check and a file, `old` is the reason."""

    property: str
    """Its name, as SPECIFICATION.PROPERTY."""
    check: str
    file: str
    old: str
    new: str
    line: int
    """The line of this row in its table."""

    def get_specification(self) -> str:
        """Return the name of the specification that has the property."""
        return self.property.partition(".")[0]


def read_claims(file: Path = CLAIMS) -> list[Row]:
    """Return the rows of the table. Raises InvalidInput."""
    rows = []
    for line, text in enumerate(file.read_text("utf-8").splitlines()[1:], 2):
        match text.split("\t"):
            case [name, "", "", reason] if reason.startswith((NO_CODE, NO_CHECK)):
                rows.append(Row(name, "", "", reason, "", line))
            case [name, check, path, old, new] if check and path and old:
                rows.append(Row(name, check, path, old, new, line))
            case _:
                expected = f"a check, a file, an old and a new text, or a reason that starts with {NO_CODE!r} or {NO_CHECK!r}"
                raise InvalidInput(str(file), line, f"expected a property with {expected}")
    return rows


def get_subject(check: str) -> str:
    """Return the subject of the result of an exploration, of a simulation, or of the traces of a specification."""
    return RAFT_SEEDS if check.startswith("simulate/raft/") else check.rpartition("/")[2]


def assess_properties(rows: Iterable[Row], results: Sequence[Result]) -> Account:
    """Return the properties for which the reference was checked, and why the others were not. No check of one may violate any."""
    runs = [result for result in results if result.kind in ("exploration", "simulation")]
    ran = {result.subject for result in runs}
    failed = {result.subject for result in runs if not has_expected_outcome(result)}
    account = Account()
    names = []
    for row in rows:
        names.append(row.property)
        subject = get_subject(row.check)
        if not row.check:
            account.outside[row.property] = row.old
        elif subject in failed or row.check in failed:  # A check that has crashed has its full name as the subject.
            account.outside[row.property] = f"{subject} has not passed"
        elif subject not in ran:
            account.outside.setdefault(row.property, f"{subject} has not run")
    account.checked = [name for name in dict.fromkeys(names) if name not in account.outside]
    return account


def select_rows(rows: Iterable[Row], parts: Sequence[Part]) -> list[Row]:
    """Return the rows about the properties of some parts."""
    names = {name for part in parts for name in list_specifications(part)}
    return [row for row in rows if row.get_specification() in names]


def report_properties(rows: Sequence[Row], results: Sequence[Result], omitted: Sequence[Part] = ()) -> Result:
    """Return a result that names the checked and the unchecked properties. Those of the `omitted` parts are unchecked."""
    account = assess_properties(rows, results)
    for part in omitted:
        account.outside |= {row.property: f"the part {part.id} has not run" for row in select_rows(rows, [part])}
    account.checked = [name for name in account.checked if name not in account.outside]
    total = len(account.checked) + len(account.outside)
    message = f"the reference was checked for {len(account.checked)} of {total}"
    times = [*map(get_kept_time, results)]
    # Otherwise a job that has run nothing anew would not say that its result is a cached one.
    details = ExplorationDetails(kept=min(times)) if times and all(times) else ExplorationDetails()
    return decide(account).make_result(SUBJECT, "exploration", details, message=message)
