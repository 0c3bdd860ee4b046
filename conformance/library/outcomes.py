"""The objects that the library's functions return, such as `Checked` from `kubeproof.check`.

An outcome is the public, frozen view of an engine's Result: the most useful fields of `--json`, with defaults for absent ones.
That keeps the internal types in run/results/details/ free to change. It prints as on the command line, in colour in a notebook,
and a test can assert it. `require` does the same, and fails with the problems.
"""

from collections.abc import Iterable, Sequence
from html import escape
from typing import Any, Self

import msgspec

from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.report.presenter import AnyPresenter, Presenter
from kubeproof.conformance.report.together import format_plain_text
from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.details.exploration import WorkloadSearch
from kubeproof.conformance.run.results.details.failover import Excess, OutageTimes
from kubeproof.conformance.run.results.details.story import ObjectStory
from kubeproof.conformance.run.results.details.timing import FailoverTimes
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import SEVERITY, Verdict
from kubeproof.conformance.run.settings.properties import require_properties
from kubeproof.conformance.systems.kubernetes.rules.guarantees import find_ids, translate_id

COLOURS = {Verdict.HOLDS: "#1a7f37", Verdict.VIOLATED: "#cf222e", Verdict.UNKNOWN: "#9a6700", Verdict.INVALID: "#8250df"}
_PRESENTER = "_presenter"
"""An outcome keeps its presenter under this name. It is no field, since users compare, encode and pickle those."""


class Evidence(msgspec.Struct, frozen=True):
    """An event that led to a violation. `file` and `line` are None for a step of a counterexample."""

    what: str
    file: str | None = None
    line: int | None = None


class Outcome(msgspec.Struct, frozen=True, kw_only=True, dict=True):
    """The verdict on one subject. It is true only if it holds.

    `holds` is false also if a limit was reached. `property` is the id of the first violated property, `message` one sentence,
    `seconds` the wall time, and `text` the result as the command line prints it with `-v`. `properties` has the verdict of each
    checked property, `not_judged` what is lacking for each of the others. `accepted_differences` is as in `--json`.
    """

    subject: str
    verdict: Verdict
    holds: bool
    property: str | None
    message: str
    seconds: float
    text: str
    properties: dict[str, Verdict] = {}
    not_judged: dict[str, str] = {}
    accepted_differences: dict[str, Any] = {}

    def require(self, *properties: str) -> Self:
        """Return the outcome if it holds, and these properties were checked. Raises AssertionError with the reason otherwise."""
        __tracebackhide__ = True  # pytest then shows the user's line, and not ours.
        if not self.holds:
            raise AssertionError(_explain_failure([self]))
        details = Details(properties=self.properties, not_judged=self.not_judged)
        names = [translate_id(name, {*self.properties, *self.not_judged}) for name in properties]
        required = require_properties(Result(self.subject, "", self.verdict, seconds=self.seconds, details=details), names)
        if required.verdict is not Verdict.HOLDS:
            raise AssertionError(format_plain_text([Presenter(required)], offers_verbose=False))
        return self

    def __bool__(self) -> bool:
        return self.holds

    def __repr__(self) -> str:
        # pytest prints this for a failed `assert`, and omits the middle of a long text.
        parts = filter(None, [self.verdict.value, self.property, self.message])
        return f"<{type(self).__name__} {': '.join(parts)} ({self.subject})>"

    def __str__(self) -> str:
        return self.text

    def _repr_html_(self) -> str:
        verdict = self.verdict.value.upper()
        text = escape(self.text)
        shown = f'<b style="color: {COLOURS[self.verdict]}">{verdict}</b>'
        return f"<pre>{text.replace(verdict, shown, 1)}</pre>"


class Checked(Outcome, frozen=True, kw_only=True):
    """A checked recording: its format, and the number of events.

    `line` (from 1) has the first event that violates a property; None for folders and merged files, whose evidence names them.
    With a specification, `actions` has the number of steps of each action in the run that explains the trace.
    With `object_`, `stories` has each object that has had the name, the oldest first.
    """

    format: str | None = None
    events: int = 0
    actions: dict[str, int] = {}
    line: int | None = None
    evidence: list[Evidence] = []
    features: list[dict[str, str]] = []
    themes: list[dict[str, str]] = []
    stories: list[ObjectStory] = []


class Bound(msgspec.Struct, frozen=True):
    """A bound or budget, with the number of steps that it has dropped."""

    value: int
    dropped: int


class Explored(Outcome, frozen=True, kw_only=True):
    """An explored system: distinct and generated states, and the longest distance from the first state.

    `counterexample` is the Run of a shortest violation, which `evidence` describes step by step. `bounds` has all that have
    dropped steps, and `hazards` the ids of those that are reachable. With files, `searches` has each workload's own.
    """

    distinct: int = 0
    generated: int = 0
    depth: int = 0
    complete: bool = False
    steps: int | None = None
    bounds: dict[str, Bound] = {}
    counterexample: str | None = None
    evidence: list[Evidence] = []
    hazards: list[str] = []
    searches: list[WorkloadSearch] = []


class Proved(Outcome, frozen=True, kw_only=True):
    """A property of a specification, with the number of obligations that its proof consists of.

    Of a file, `counterexample` is the Run of a violation, which `evidence` describes. `strengthening` is the source of the
    invariants that were found to complete the proof.
    """

    spec: str | None = None
    obligations: int = 0
    proved: int = 0
    counterexample: str | None = None
    evidence: list[Evidence] = []
    strengthening: str | None = None


class Simulated(Outcome, frozen=True, kw_only=True):
    """A simulated cluster: the number of events, and the Run if it was written."""

    events: int = 0
    run: str | None = None
    evidence: list[Evidence] = []


class Refusal(msgspec.Struct, frozen=True):
    """The plugin that rejected a node, its code, and its reasons."""

    by: str | None
    code: str
    reasons: list[str]


class Placed(Outcome, frozen=True, kw_only=True):
    """Where a pod goes: the node or None, all nodes with the best score, the rejected ones, and the scores of the others."""

    pod: str = ""
    node: str | None = None
    best: list[str] = []
    refused: dict[str, Refusal] = {}
    scores: dict[str, dict[str, int]] = {}
    preemption: dict[str, Any] | None = None
    ignored: dict[str, int] = {}
    pods: list[dict[str, str | None]] = []


class Group(msgspec.Struct, frozen=True):
    """Failed tests with the same effect. The verdict is `unknown` if the failure has not recurred.

    `faults` has the names of the tests. `fault`, `writes`, `diff`, `log` and `replay` are about the first, the simplest one.
    `related` has other effects that probably have the same cause.
    """

    id: str
    verdict: Verdict
    property: str
    effect: str
    faults: list[str]
    fault: str | None
    writes: list[str]
    diff: list[str]
    log: list[str]
    replay: str
    related: list[Group] = []
    advice: str = ""


class Tested(Outcome, frozen=True, kw_only=True):
    """A tested operator or component. `covered` says which faults were tried, `coverage` counts the tests of each kind."""

    __test__ = False  # not for pytest to collect

    tests: int = 0
    groups: list[Group] = []
    covered: str = ""
    coverage: dict[str, int] = {}
    not_reached: list[str] = []
    accepted: list[dict[str, Any]] = []
    denied: list[dict[str, Any]] = []
    masks: list[str] = []
    notes: list[str] = []
    hazards: list[dict[str, Any]] = []
    differences: list[dict[str, Any]] = []


class TestedServers(Outcome, frozen=True, kw_only=True):
    """Tested API servers. `violations` and `hazards` are as in the JSON of `kubeproof conform apiserver`."""

    __test__ = False

    version: str | None = None
    seed: int | None = None
    requests: int = 0
    faults: list[str] = []
    violations: list[dict[str, Any]] = []
    hazards: list[dict[str, Any]] = []
    runs: list[str] = []
    features: list[dict[str, str]] = []


class TestedElector(Outcome, frozen=True, kw_only=True):
    """A tested elector. `violations`, `hazards` and `results` are as in the JSON of `kubeproof conform elector`."""

    __test__ = False

    tests: int = 0
    lock: str | None = None
    violations: list[dict[str, Any]] = []
    hazards: list[dict[str, Any]] = []
    results: list[dict[str, Any]] = []


class TestedCluster(Outcome, frozen=True, kw_only=True):
    """A tested cluster. The fields are as in the JSON of `kubeproof conform cluster`."""

    __test__ = False

    version: str | None = None
    features: list[dict[str, Any]] = []
    causes: list[dict[str, Any]] = []
    skipped_plans: dict[str, str] = {}
    skipped_steps: list[str] = []
    outages: list[dict[str, Any]] = []
    run: str | None = None
    leftovers: list[str] = []
    scheduler: str = "default-scheduler"
    admitted_fields: list[str] = []
    stray_pods: list[str] = []


class TestedStore(Outcome, frozen=True, kw_only=True):
    """A tested store. `needs` and `faults` are as in the JSON of `kubeproof conform store`."""

    __test__ = False

    version: str | None = None
    needs: list[dict[str, Any]] = []
    faults: list[dict[str, Any]] = []


class Outages(Outcome, frozen=True, kw_only=True):
    """What one failure does to a control plane. `times["api-writes"].worst` is a bound in seconds, or None for never."""

    failure: str | None = None
    times: dict[str, OutageTimes] = {}
    excesses: list[Excess] = []
    notes: list[str] = []
    assumptions_made: list[str] = []
    not_modelled: list[str] = []


class Timed(Outcome, frozen=True, kw_only=True):
    """The seconds without a leader, and with two, for each component and kind of failure."""

    components: dict[str, dict[str, FailoverTimes]] = {}
    outage_survived: float | None = None


class Replayed(Outcome, frozen=True, kw_only=True):
    """A reproduced Run. `line` has the first event that differs."""

    events: int = 0
    line: int | None = None
    evidence: list[Evidence] = []


class Injected(Outcome, frozen=True, kw_only=True):
    """A documented bug, with the verdicts when it is `on` and `off`, and the Run that shows it."""

    reference: str = ""
    on: Verdict | None = None
    off: Verdict | None = None
    counterexample: str | None = None


class Compared(Outcome, frozen=True, kw_only=True):
    """A compared implementation of Raft. `differences` are as in the JSON of `kubeproof compare`."""

    states: int = 0
    differences: list[dict[str, Any]] = []


class Examined(Outcome, frozen=True, kw_only=True):
    """What one event can do to manifests. `violations` and `suggestions` are as in the JSON of `kubeproof manifests`."""

    event: str | None = None
    chart: dict[str, Any] | None = None
    distinct: int = 0
    counterexample: str | None = None
    violations: list[dict[str, Any]] = []
    suggestions: list[dict[str, Any]] = []
    accepted_violations: list[dict[str, Any]] = []
    notes: list[str] = []
    assumptions_made: list[str] = []
    not_modelled: list[str] = []


class Outcomes[Kind: Outcome](list[Kind]):
    """A list of outcomes. It is true only if it has some, and all of them hold."""

    def __init__(self, outcomes: Iterable[Kind] = ()) -> None:
        super().__init__(outcomes)

    def require(self, *properties: str) -> Self:
        """Return the list if all hold, and these properties were checked wherever they apply. Raises AssertionError otherwise."""
        __tracebackhide__ = True
        if not self:
            raise AssertionError(_explain_failure([*self]))
        for name in properties:
            # A name that applies nowhere may be misspelt, so it must fail.
            for outcome in [outcome for outcome in self if has_property(outcome, name)] or self:
                outcome.require(name)
        return self

    def __bool__(self) -> bool:
        return len(self) > 0 and all(self)

    def __repr__(self) -> str:
        if failed := [outcome for outcome in self if not outcome]:
            return f"<{len(failed)} of {len(self)} do not hold: {failed!r}>"
        return super().__repr__()


def has_property(outcome: Outcome, name: str) -> bool:
    """Return whether a property applies to an outcome's subject, under any of its ids. It need not have been checked."""
    return any(name in find_ids(own) for own in (*outcome.properties, *outcome.not_judged))


def make_outcome[Kind: Outcome](kind: type[Kind], presenter: AnyPresenter, verdict: Verdict | None = None) -> Kind:
    """Convert a result to an outcome of this class, by default with its own verdict."""
    verdict = verdict or presenter.result.verdict
    text = format_plain_text([presenter], is_verbose=True)
    fields = presenter.result.as_json() | {"verdict": verdict.value, "holds": verdict is Verdict.HOLDS, "text": text}
    if kind is Explored:
        fields["hazards"] = [hazard.id for hazard in presenter.hazards] or presenter.hazard_ids
    outcome = msgspec.convert(fields, kind)
    vars(outcome)[_PRESENTER] = presenter
    return outcome


def make_ci_outcome[Kind: Outcome](kind: type[Kind], presenter: AnyPresenter) -> Kind:
    """Return an outcome with the verdict for CI, in which a mutant holds if it is refuted as expected."""
    return make_outcome(kind, presenter, presenter.ci_verdict)


def run_jobs[Kind: Outcome](kind: type[Kind], jobs: Iterable[Job], execution: Execution) -> Outcomes[Kind]:
    """Return the outcome of each job. Unlike on the command line, their exceptions reach the caller."""
    return Outcomes(make_outcome(kind, job.present(job.judge(job.subject, execution.limits()))) for job in jobs)


def run_as_one[Kind: Outcome](kind: type[Kind], jobs: Iterable[Job], execution: Execution) -> Kind:
    """Return the outcome of the only job, or the first with the worst verdict."""
    return max(run_jobs(kind, jobs, execution), key=lambda outcome: SEVERITY[outcome.verdict])


def _explain_failure(outcomes: Sequence[Outcome]) -> str:
    """Return what the command prints by default, in which each cause stands once. A copy of an outcome has only its text."""
    if not outcomes:
        return "nothing was checked"
    if all(_PRESENTER in vars(outcome) for outcome in outcomes):
        return format_plain_text([vars(outcome)[_PRESENTER] for outcome in outcomes], offers_verbose=False)
    return "\n\n".join(outcome.text for outcome in outcomes if not outcome)
