"""Has the table of outages check the keys of a description that a search or a sweep cannot: its limits, and its own failures.

Only bounds can make a limit hold, and they cost little. So a description that passes `kubeproof failover` raises no alarm here,
and any other one does not pass.
"""

from collections.abc import Collection
from dataclasses import replace

from kubeproof.conformance.failover_search.reading import ClusterFiles
from kubeproof.conformance.outages.inputs.failures import Failure
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.failover import FailoverDetails
from kubeproof.conformance.run.results.gaps import Doubt, Gap, GapKind
from kubeproof.conformance.run.results.place import Place
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.english import join_with_and

KEYS = ("require", "failures", "procedures", "stories")
FIX = "for the cause and a fix, run `kubeproof failover` with only these files"


def list_keys(cluster: ClusterFiles, keys: Collection[str]) -> list[str]:
    """Return those of some keys that a description has."""
    return [key for key in keys if getattr(cluster.description, key)]


def state_scope(keys: Collection[str]) -> str:
    """Return who has checked some keys."""
    names = join_with_and(f"`{key}`" for key in keys)
    return f"the table of outages, as in `kubeproof failover`, checks {names} of the description"


def consult_table(cluster: ClusterFiles, keys: Collection[str], limits: Limits) -> Account:
    """Return what the table says of some keys that the description has: a gap for its first row that fails, or their demands."""
    # Most searches have none of these keys, and need no bounds.
    from kubeproof.conformance.outages.demands import list_demands
    from kubeproof.conformance.outages.result import Checker

    assert cluster.read_spec
    try:
        spec = replace(cluster.read_spec(), invariants=())
        checker = Checker(spec, 0, limits)
        account = Account(demands=[*list_demands(spec)])
        for failure in spec.list_failures(1):
            limits.check()
            if key := next((key for key in keys if _is_named_by(key, failure, cluster)), None):
                row = checker.check("", failure)
                if row.verdict is not Verdict.HOLDS:
                    return Account(gaps=[_report_row(row, key, spec.lines.locate_key(key))])
                account.used |= row.used
    except InvalidInput as error:  # A sweep takes stories that the table does not.
        return Account(gaps=[Gap(GapKind.UNREAD, f"{state_scope(keys)}, but rejects it: {error}", ())])
    except LimitReached as limit:
        return Account(gaps=[limit.make_gap((), progress="in the table of outages")])
    return account


def _report_row(row: Result, key: str, place: Place) -> Gap:
    details = row.get_details(FailoverDetails)
    effects = [f"{excess.effect} if {details.clause}" for excess in details.excesses if not (excess.hazard or excess.is_accepted)]
    problem = f"the description fails in the table of outages, which checks its key `{key}`: {next(iter(effects), row.message)}"
    doubt = Doubt(problem, fixes=(FIX,), place=place)
    return Gap(GapKind.UNSETTLED, f"{problem}; {FIX}", (), (place.file, place.line), doubts=(doubt,))


def _is_named_by(key: str, failure: Failure, cluster: ClusterFiles) -> bool:
    if key == "failures":
        return not failure.is_story and failure.name not in cluster.description.procedures
    return key == "require" or failure.name in getattr(cluster.description, key)
