"""The fields of the results of `kubeproof operator`, `conform controller-manager` and `conform scheduler`.

Each runs a campaign: many tests of one plan, with a different fault injected into each.
"""

from collections.abc import Sequence
from typing import Any

from msgspec import UNSET, Struct, UnsetType, field

from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.verdict import Verdict


class CampaignEvent(Struct, frozen=True):
    """A line in the timeline of one test."""

    step: int
    """The step of the plan in which it happened."""
    kind: str
    """Who has written (`operator`, `cluster`), or what else it is, such as `step`, `fault`, `log` or `violation`."""
    text: str
    """What happened."""
    replica: int | UnsetType = UNSET
    """In a test with a change of leader, the number of the process that it is about. Processes are numbered from 1."""
    lanes: tuple[str, ...] | UnsetType = UNSET
    """In such a test, the status of each process afterwards: `runs`, `leads` (holds the Lease), `paused`, `ended`, or empty."""


class FailureGroup(Struct):
    """The failed tests that have the same effect, explained by the simplest of them."""

    id: str
    """The id of the effect, with the kinds of its faults after `@` and its steps after `/`. `--accept` takes it."""
    verdict: Verdict
    """`violated` if a replay has confirmed the failure, and else `unknown`."""
    property: str
    """The id of the violated property."""
    effect: str
    """What goes wrong."""
    step: int | None
    """The step of the plan in which it goes wrong."""
    fault: str | None
    """The fault of the simplest test, in words; null if it fails without one."""
    faults: list[str]
    """The names of the tests, the simplest first."""
    kinds: list[str]
    """The kinds of their faults."""
    writes: list[str]
    """The steps, the faults and the operator's writes."""
    diff: list[str]
    """The difference of the states: `-` without the fault, `+` with it."""
    also: list[str]
    """The other effects in that test."""
    denied: list[str]
    """The requests that RBAC has denied in it."""
    log: list[str]
    """An excerpt of the operator's log, from the fault on if it has logged anything since."""
    timeline: list[CampaignEvent]
    """The events around the fault, and the last ones."""
    replay: str
    """The command that runs this test again."""
    cause: str | UnsetType = UNSET
    """Why the effect is wrong, such as the guard of a design that forbids a write."""
    advice: str | UnsetType = UNSET
    """What to change, if the property suggests that."""
    is_hazard: bool | UnsetType = UNSET
    """True if these tests have only known hazards, and fail because of `--forbid`."""
    file: str | UnsetType = UNSET
    """With `--out`, the file with the whole timeline. With `--generate`, the file with its report."""
    found_after_seconds: float | UnsetType = UNSET
    """With `--generate`, the processor time of the campaign until its first test had failed."""
    related: list[FailureGroup] | UnsetType = UNSET
    """Other effects that probably have the same cause. They lack this field."""
    place: Place | UnsetType = UNSET
    """The line of the plan that has the violated invariant, or else the step."""


class ExplanationLine(Struct):
    """A line of text that explains a failure of a campaign."""

    line: None
    """Always null, since the text stands in no file."""
    what: str
    """The text."""


class PlanViolation(Struct):
    """A confirmed group of failures, at the line of the plan that CI systems mark."""

    property: str
    """The id of the violated property."""
    message: str
    """The effect, its fault and the id of the group."""
    file: str
    """The plan."""
    line: int | None
    """The line of the violated invariant, or of the step."""
    evidence: list[ExplanationLine]
    """The diff, the command that replays it, and related effects."""


class AcceptedEffect(Struct):
    """An effect that has occurred, and that the plan accepts as intended."""

    id: str
    """The id of the effect."""
    effect: str
    """What happens."""
    tests: int
    """The number of tests that have it."""
    message: str
    """All of this in one line."""


class DesignCoverage(Struct):
    """What the tests of an operator have compared with its design."""

    name: str
    """The name of the design."""
    decisions: dict[str, int]
    """For each decision of the controller, the number of writes that it explains in all runs."""
    claim: str
    """These numbers in words, or empty if no write is explained."""
    remarks: list[str]
    """What was not compared, such as the decisions that no test has taken."""


class DeniedRequest(Struct):
    """A request of the operator that RBAC has denied."""

    verb: str
    """Its verb."""
    group: str
    """Its API group."""
    resource: str
    """Its resource, including a subresource."""
    namespace: str
    """Its namespace, or empty."""
    fault: str | None
    """The simplest test in which it was sent; null if that needs no fault."""
    message: str
    """All of this in one line."""


class KnownHazard(Struct):
    """A violation that Kubernetes is known to allow, and that has occurred in a campaign."""

    id: str
    """Its id, which `--forbid` of `conform` takes."""
    effect: str
    """What happens."""
    when: Sequence[str]
    """The conditions under which it is expected, such as `stale-cache`."""
    see: str | None
    """A page or a report about it."""
    fault: str | None
    """The fault of the simplest test, in words; null if it needs none."""
    faults: list[str]
    """The names of the tests that have it."""
    replay: str
    """The command that runs the simplest test again."""


class ReachedLimit(Struct):
    """A waiting time or a count of the harness that has ended faults."""

    id: str
    """Its id in the manual's list of limits."""
    amount: str
    """Its value, in words."""
    faults: list[str]
    """The kinds of fault that it has ended."""
    tests: int
    """The number of tests in which it did."""


class CampaignDetails(Details, kw_only=True):
    """The result of `kubeproof operator` for one plan."""

    tests: int = 0
    """The number of decided tests, including those without a fault."""
    failed: int = 0
    """The number of failed tests."""
    groups: list[FailureGroup] = field(default_factory=list)
    """The failures by effect, the confirmed ones first."""
    covered: str = ""
    """What was tried, in words."""
    tested: str = ""
    """The start of `covered`, which tells what was tried."""
    untested: str = ""
    """The end of `covered`, which tells what was not tried."""
    claim: str = ""
    """If the campaign holds, its message without `untested`."""
    gaps: list[str] = field(default_factory=list)
    """What rules out `holds`, besides violations."""
    coverage: dict[str, int] = field(default_factory=dict)
    """The number of tests for each kind of fault."""
    not_reached: list[str] = field(default_factory=list)
    """The tests whose fault never applied."""
    limits: list[ReachedLimit] = field(default_factory=list)
    """The limits that have ended a fault. A bug that needs a longer fault is not found."""
    accepted: list[AcceptedEffect] = field(default_factory=list)
    """The accepted effects that have occurred."""
    hazards: list[KnownHazard] = field(default_factory=list)
    """The known hazards that have occurred."""
    denied: list[DeniedRequest] = field(default_factory=list)
    """The requests that RBAC has denied."""
    masks: list[str] = field(default_factory=list)
    """The fields that are not compared, since they differ even between runs without faults."""
    notes: list[str] = field(default_factory=list)
    """Harmless differences, and remarks on the campaign."""
    standby_tests: int = 0
    """The number of tests in which a standby has run while another replica was leader."""
    standby: str = ""
    """If the program is elected, whether a standby has taken part, in words."""
    design: DesignCoverage | UnsetType = UNSET
    """With `--spec`, what was compared with the design."""
    runs: int = 0
    """The number of all runs, including replays."""
    processor_seconds: float = 0.0
    """Their processor time."""
    violations: list[PlanViolation] = field(default_factory=list)
    """The confirmed groups, with their places in the plan."""
    release: str | UnsetType = UNSET
    """The release of Kubernetes that the reference has stood in for."""


class ReferenceDifference(Struct):
    """A way in which a real component behaves differently from the reference under the same fault."""

    message: str
    """The difference."""
    faults: list[str]
    """The names of the tests that have it."""


class FaultRow(Struct):
    """The outcomes of the tests with one kind of fault."""

    fault: str
    """The kind of fault."""
    tests: int = 0
    """The number of decided tests."""
    hold: int = 0
    """How many have passed without a hazard."""
    hazards: int = 0
    """How many have passed with a known hazard."""
    failed: int = 0
    """How many have failed."""
    compared: int = 0
    """How many were also run on the reference."""
    agree: int = 0
    """How many of those have the reference's verdict."""


class ComponentDetails(CampaignDetails, kw_only=True):
    """The result of `kubeproof conform controller-manager` or `kubeproof conform scheduler` for one plan."""

    component: str
    """The tested component."""
    version: str | None = None
    """The version that it has logged."""
    differences: list[ReferenceDifference] = field(default_factory=list)
    """The differences from the reference. Those that change a verdict come first."""
    table: list[FaultRow] = field(default_factory=list)
    """A row for each kind of fault."""
    fixed_ports: list[int] | UnsetType = UNSET
    """If it listens on fixed ports of this machine, those. Only one test runs at a time then."""
    seed: int | UnsetType = UNSET
    """With `--generate`, the seed of the plans."""
    plans: list[dict[str, Any]] | UnsetType = UNSET
    """With `--generate`, the shrunk plan of each violation."""
    reports: list[str] | UnsetType = UNSET
    """With `--generate`, each violation as the Markdown of an issue for Kubernetes."""
