"""The timers, the stored Lease, the candidates with their requests, and the resource that the Lease protects."""

from collections.abc import Callable
from fractions import Fraction
from typing import Any

from kubeproof.models.hypotheses import UNIQUE_IDENTITIES
from kubeproof.models.logic import (
    Element,
    Formula,
    Hypothesis,
    Real,
    Release,
    Specification,
    View,
    exists,
    forall,
    number,
)


class Candidate(Element):
    """A candidate, which may be leader."""


class Request(Element):
    """An update of the Lease that a candidate has sent: its contents never change."""


class Passage(Element):
    """An interval of time, in which each clock advances by its own number of ticks."""


class Version(Element, ordered=True):
    """A resource version of the Lease."""


election = Specification(
    "election",
    "In leader election with a Lease, at most one candidate acts as leader, if clock rates and response times are bounded.",
    (Candidate, Request, Passage, Version, Real),
    universes=(
        {"candidate": 2, "request": 1, "passage": 1, "version": 2},
        {"candidate": 2, "request": 2, "passage": 1, "version": 3},
        {"candidate": 2, "request": 2, "passage": 1, "version": 4},
    ),
    release=Release(
        "client-go",
        unmet=(
            "client-go releases the Lease before the work has stopped, and even if another candidate has taken it meanwhile.",
            "client-go provides no fencing token, and no API server would check one.",
            "With the control plane's default durations, the assumption `election_timing` fails if a response takes 3 seconds.",
        ),
    ),
    hypotheses=(UNIQUE_IDENTITIES,),
)

CLIENT_GO = "client-go leaderelection.go"
CLOCKS = Hypothesis(
    "candidate_clocks",
    "no candidate's clock, as the candidate reads it, runs more than clock_ratio times as fast as another clock",
)
ANSWERS = Hypothesis(
    "prompt_responses",
    "a candidate waits at most response_delay for a response; the components of Kubernetes wait half the renew deadline",
)
RENEWALS_DIFFER = Hypothesis(
    "renewals_differ", "the retry period is at least a second; otherwise a candidate can overlook a renewal in the same second"
)
TIMING = Hypothesis(
    "election_timing",
    "the lease lasts longer than a leader can keep working after its last renewal, even on the slowest clock: lease_duration >"
    " clock_ratio * (response_delay + retry_period + renew_deadline + release_time + rounding)",
    unmet=True,
)
After = Callable[[Any], Any]
Duration = Callable[[Any], Any]
"""A duration of each candidate."""

# ---- configuration

lease_duration = election.function(
    "lease_duration",
    Candidate,
    to=Real,
    rigid=True,
    says="how long the other candidates wait for the leader's next renewal, by their clocks",
)
renew_deadline = election.function("renew_deadline", Candidate, to=Real, rigid=True, says="how long the leader tries to renew")
retry_period = election.function("retry_period", Candidate, to=Real, rigid=True, says="how long the leader waits after a renewal")
release_time = election.function(
    "release_time",
    Candidate,
    to=Real,
    rigid=True,
    says="how long the Go context of a leader's work lasts after it has stepped down; 0 if it ends before the release",
)
response_delay = election.constant("response_delay", Real, "the maximal delay of a response, by the leader's clock")
clock_ratio = election.constant("clock_ratio", Real, "the rate of the fastest clock, divided by that of the slowest")
rounding = election.constant("rounding", Real, "the greatest difference between a clock and its reading when a timer is due")
elapsed = election.function("elapsed", Passage, Candidate, to=Real, rigid=True, says="how far the clock advances")
ticks = election.function("ticks", Passage, Candidate, to=Real, rigid=True, says="how far the reading of the clock advances")

zero = number(0)


def longest_work(n: Candidate) -> Any:
    """The longest time from a renewal to the end of the work, by the leader's clock."""
    return response_delay + retry_period(n) + renew_deadline(n) + release_time(n) + rounding


election.axiom(
    "durations",
    (zero <= response_delay)
    & (zero <= rounding)
    & forall(Candidate, lambda n: (zero <= renew_deadline(n)) & (zero <= retry_period(n)) & (zero <= release_time(n))),
    "durations are not negative",
)
election.axiom(
    "clocks",
    (number(1) <= clock_ratio)
    & forall(
        Passage,
        Candidate,
        Candidate,
        lambda p, n, k: (zero <= ticks(p, n)) & (zero <= elapsed(p, n)) & (ticks(p, k) <= clock_ratio * elapsed(p, n)),
    ),
    f"assumption: {CLOCKS}",
)
election.axiom(
    "timing",
    forall(Candidate, lambda n: clock_ratio * longest_work(n) < lease_duration(n)),
    f"assumption: {TIMING}",
    under=TIMING,
)

election.examples[clock_ratio.symbol] = Fraction(2)

version_0 = election.constant("version_0", Version, "the initial version: the Lease does not exist yet")
election.axiom("version_0_is_first", forall(Version, lambda v: version_0 <= v), "version_0 is the least version")

# ---- the stored Lease

lease_version = election.function("lease_version", to=Version, says="the current resource version of the Lease")
holder = election.relation("holder", Version, Candidate, says="the record of this version names the candidate as holder")
empty = election.relation("empty", Version, says="the record of this version names no holder")

# ---- requests and responses

sender = election.function("sender", Request, to=Candidate, rigid=True, says="the candidate that sends it")
over = election.function("over", Request, to=Version, rigid=True, says="the version that it overwrites, if still current")
empties = election.relation("empties", Request, rigid=True, says="the new record names no holder; otherwise it names the sender")
sent = election.relation("sent", Request, says="the request was sent")
accepted = election.relation("accepted", Request, Version, says="the request was applied, and created this version")

# ---- candidates

observed_version = election.function("observed_version", Candidate, to=Version, says="the last version that it has observed")
observed_age = election.function("observed_age", Candidate, to=Real, says="the time since it first observed that version")
expired = election.relation("expired", Candidate, says="it first observed that version at least a lease duration ago")
awaited = election.relation("awaited", Candidate, Request, says="it waits for the response to this request")
renew_wait = election.relation("renew_wait", Candidate, says="it is leader, and waits after a renewal")
renew = election.relation("renew", Candidate, says="it is leader, and tries to renew")
release = election.relation("release", Candidate, says="it has stepped down, but the context of its work has not ended")
timer = election.function("timer", Candidate, to=Real, says="the time since it started to wait or renew, or stepped down")
lag = election.function("lag", Candidate, to=Real, says="how far its clock is ahead of its reading")
working = election.relation(
    "working",
    Candidate,
    says="the work that it does as leader (its guarded work) has not stopped, even if its context has ended",
)
was_paused = election.relation("was_paused", Candidate, says="its process was paused since Run was called: timers may be overdue")
fencing_token = election.function("fencing_token", Candidate, to=Version, says="the version with which it acquired the Lease")

# ---- the protected resource

write_sent = election.relation("write_sent", Version, says="a write with this token was sent")
highest_token = election.function("highest_token", to=Version, says="the highest token of an accepted write")

# ---- history

since_write = election.function("since_write", Candidate, to=Real, ghost=True, says="the time since its last write was applied")
emptied = election.relation(
    "emptied", Version, Candidate, ghost=True, says="the candidate has cleared the record of this version"
)
write_of = election.relation("write_of", Candidate, Version, ghost=True, says="the candidate has sent a write with this token")
wrote = election.relation("wrote", Candidate, Version, ghost=True, says="a write of the candidate with this token was accepted")
early = election.relation("early", Request, ghost=True, says="the release was sent during its sender's latest work")
deposed = election.relation("deposed", Candidate, ghost=True, says="another candidate has taken its expired Lease")
since_takeover = election.function("since_takeover", Candidate, to=Real, ghost=True, says="the time since then, by its clock")
sent_as_leader = election.relation(
    "sent_as_leader", Candidate, ghost=True, says="its work has sent its last write within its context, and not after a pause"
)
since_sent = election.function("since_sent", Candidate, to=Real, ghost=True, says="the time since then, by its clock")


def guarded(n: Candidate) -> Formula:
    """The candidate acts as leader: its work has started, and the context of the work has not ended."""
    return renew_wait(n) | renew(n) | release(n)


def free(v: Version) -> Formula:
    """There is no Lease yet, or its record names no holder."""
    return (v == version_0) | empty(v)


def stored(v: Version) -> Formula:
    """The Lease has this version, or had it before."""
    return free(v) | exists(Candidate, lambda n: holder(v, n))


# ---- initially

election.init(
    "lease",
    (lease_version() == version_0)
    & forall(Version, Candidate, lambda v, n: ~holder(v, n) & ~empty(v))
    & forall(Request, Version, lambda r, v: ~sent(r) & ~accepted(r, v)),
)
election.init("resource", (highest_token() == version_0) & forall(Version, lambda v: ~write_sent(v)))
election.init(
    "candidates",
    forall(
        Candidate,
        lambda n: (
            ~guarded(n)
            & ~working(n)
            & ~was_paused(n)
            & ~expired(n)
            & forall(Request, lambda r: ~awaited(n, r))
            & (observed_version(n) == version_0)
            & (observed_age(n) == zero)
            & (timer(n) == zero)
            & (lag(n) == zero)
        ),
    ),
)
election.init(
    "history",
    forall(Version, Candidate, lambda v, n: (since_write(n) == zero) & ~emptied(v, n) & ~write_of(n, v) & ~wrote(n, v)),
)
election.init("takeovers", forall(Candidate, lambda n: ~deposed(n) & (since_takeover(n) == zero)))
election.init("sending", forall(Candidate, Request, lambda n, r: ~sent_as_leader(n) & (since_sent(n) == zero) & ~early(r)))

# ---- pictures


@election.picture(Candidate)
def draw(view: View, n: object) -> str:
    """`renews for 3, last write 5 ago, has seen version 1 for 2`."""
    phases = {renew_wait: "rests", renew: "renews", release: "steps down"}
    leads = [f"{word} for {view.value(timer, n)}" for phase, word in phases.items() if view.holds(phase, n)]
    held = [str(v) for v, k in view.those(holder) if k == n]
    parts = [
        *(leads or ["is not leader"]),
        f"last write {view.value(since_write, n)} ago",
        f"has observed version {view.value(observed_version, n)} for {view.value(observed_age, n)}",
        *([f"wrote versions {' '.join(held)}"] if held else []),
        *([f"is active with token {view.value(fencing_token, n)}"] if view.holds(working, n) else []),
    ]
    return ", ".join(parts)


@election.picture(Version)
def draw_version(view: View, v: object) -> str:
    """The version that the Lease has."""
    return "is the Lease's" if view.value(lease_version) == v else ""
