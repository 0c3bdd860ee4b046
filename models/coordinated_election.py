"""Coordinated leader election (KEP-4355): a controller in the API server grants the Lease, and only its holder renews it.

For any number of candidates, and any durations that satisfy `timing`. All times are by the clock of the API servers. Unlike the
classic elector, the controller compares that clock with the `renewTime` of the holder, so the offset between the two counts.

Each write of the Lease is a compare-and-swap after a read, so it is one action here, at the time at which it is applied. A
process that restarts has another identity, and so is another candidate.

As released, a holder does not renew a record that it has known for longer than its duration, and the controller rewrites an
expired Lease only for another holder. Both can then wait forever. With `regrants`, it rewrites it for the same holder too.
"""

from kubeproof.models.hypotheses import ATOMIC_WRITES, CHECKS_HOLDER, CURRENT_CACHES, ORDERLY_RELEASE, UNIQUE_IDENTITIES
from kubeproof.models.logic import (
    ANY,
    TRUE,
    Action,
    Element,
    Formula,
    Hypothesis,
    Liveness,
    Real,
    Release,
    Specification,
    View,
    exists,
    forall,
    iff,
    ite,
    number,
    those,
)
from kubeproof.models.logic.specification import Axiom, Script, Steps


class Candidate(Element, ordered=True):
    """A process. Lower is better: candidates are ordered by the oldest emulated version, then the oldest binary version, then the
    oldest LeaseCandidate."""


GRANTS_ONLY = Hypothesis(
    "coordinated_lease",
    "only the controller and the candidates write the Lease, and all have the strategy OldestEmulationVersion",
)

coordinated_election = Specification(
    "coordinated_election",
    "In coordinated leader election, at most one candidate acts as leader if clocks agree, and eventually one does if the"
    " controller grants an expired Lease again.",
    (Candidate, Real),
    universes=({"candidate": 2}, {"candidate": 3}),
    hypotheses=(ATOMIC_WRITES, UNIQUE_IDENTITIES, GRANTS_ONLY),
    release=Release(
        "Kubernetes",
        unmet=(
            "client-go releases the Lease before the work has stopped, and even if another candidate holds it by then.",
            "With the default durations, the proofs need clock skew and the latency of a renewal together to stay below 3"
            " seconds. Nothing ensures that.",
            "The controller does not grant an expired Lease to its holder again, so the component can stay without a leader"
            " permanently.",
        ),
    ),
)
spec = coordinated_election
spec.finite(Candidate)

KEP = "KEP-4355, Coordinated Leader Election"
CLOCKS = Hypothesis(
    "synchronized_clocks",
    "when a renewTime is stored, it is behind the clock of each API server by no more than a fixed bound (offset_max)",
    unmet=True,
)
TIMING = Hypothesis(
    "coordinated_timing",
    "a leader that cannot renew stops within a fixed time (work_time) after its last renewal, and lease_duration > work_time +"
    " offset_max",
    unmet=True,
)
REGRANTS = Hypothesis(
    "expired_lease_is_regranted",
    "the controller grants an expired Lease again even if the best candidate is its holder",
    unmet=True,
)

# ---- configuration

lease_duration = spec.constant("lease_duration", Real, "the duration that a holder writes")
grant_duration = spec.constant("grant_duration", Real, "the duration that the controller writes")
work_time = spec.constant("work_time", Real, "the delay of a response, the retry period and the renew deadline together")
offset_max = spec.constant(
    "offset_max", Real, "the bound on clock skew plus the time from reading the clock to storing the renewal"
)
regrants = spec.relation(
    "regrants", rigid=True, says="the controller has the fix: it also grants an expired Lease to its holder again"
)

zero = number(0)
spec.axiom("durations", (zero <= work_time) & (zero <= offset_max) & (zero < grant_duration), "durations are not negative")
spec.axiom("timing", work_time + offset_max < lease_duration, f"assumption: {TIMING}", under=TIMING)

# ---- the stored objects

holder = spec.relation("holder", Candidate, says="the Lease names it as holderIdentity")
preferred = spec.relation("preferred", Candidate, says="the Lease names it as preferredHolder")
remaining = spec.function("remaining", to=Real, says="the time until the controller regards the Lease as expired")
registered = spec.relation("registered", Candidate, says="it has a LeaseCandidate, which outlives it")
silent = spec.relation("silent", Candidate, says="the controller has ceased to wait for its response to a ping")

# ---- processes

running = spec.relation("running", Candidate, says="the process is running")
leads = spec.relation("leads", Candidate, says="it acts as leader")
work_left = spec.function("work_left", Candidate, to=Real, says="the time until a leader exits, unless it renews")
observed = spec.relation("observed", Candidate, says="the holder has read the present record, and has not replaced it")
stale = spec.relation("stale", Candidate, says="it has known that record for longer than its duration")

spec.init("lease", (remaining() == zero) & forall(Candidate, lambda n: ~holder(n) & ~preferred(n)))
spec.init("candidates", forall(Candidate, lambda n: ~registered(n) & ~silent(n) & ~running(n) & ~leads(n)))
spec.init("electors", forall(Candidate, lambda n: ~observed(n) & ~stale(n) & (work_left(n) == zero)))


def responds(n: Candidate) -> Formula:
    return registered(n) & ~silent(n)


def is_best(n: Candidate) -> Formula:
    return responds(n) & forall(Candidate, lambda k: responds(k) >> (n <= k))


def replace_record(do: Action) -> None:
    do.remove(observed, ANY)
    do.remove(stale, ANY)


# ---- time


@spec.action
def time_passes(do: Action, d: Real) -> None:
    """Time passes. A leader that is not paused exits at its deadline."""
    do.require(zero <= d, "forwards")
    do.assume(TIMING, forall(Candidate, lambda n: leads(n) >> (d <= work_left(n))), "leader_exits_in_time")
    do.set(remaining, lambda: ite(d <= remaining(), remaining() - d, zero))
    do.set(work_left, lambda n: ite(leads(n), work_left(n) - d, work_left(n)))


# ---- candidates


@spec.action
def start(do: Action, n: Candidate) -> None:
    """A process starts, and creates its LeaseCandidate."""
    do.add(registered, n)
    do.add(running, n)


@spec.action
def stop(do: Action, n: Candidate) -> None:
    """A process crashes, is stopped, or misses its renew deadline."""
    for relation in (running, leads, observed, stale):
        do.remove(relation, n)
    do.assign(work_left, (n,), zero)


def clear_record(do: Action) -> None:
    do.remove(holder, ANY)
    do.remove(preferred, ANY)
    do.set(remaining, lambda: zero)
    replace_record(do)


@spec.action
def release(do: Action, n: Candidate) -> None:
    """A process clears its Lease."""
    do.require(holder(n), "own_record")
    do.assume(ORDERLY_RELEASE, ~leads(n), "work_has_stopped")
    clear_record(do)


@spec.action
def release_stale(do: Action) -> None:
    """A former leader still takes the Lease for its own, and clears the record that it has just read."""
    do.violate(CHECKS_HOLDER)
    clear_record(do)


@spec.action
def acknowledge(do: Action, n: Candidate) -> None:
    """A process responds to a ping after all."""
    do.require(running(n), "runs")
    do.remove(silent, n)


def write_renewal(do: Action, n: Candidate, offset: Real) -> None:
    do.require(holder(n), "is_holder")
    do.assume(CLOCKS, offset <= offset_max, "clock_is_close")
    do.set(remaining, lambda: ite(offset <= lease_duration, lease_duration - offset, zero))
    replace_record(do)


@spec.action
def renew(do: Action, n: Candidate, offset: Real) -> None:
    """The holder renews the Lease with a renewTime that is `offset` in the past, and is leader."""
    do.require(running(n), "runs")
    do.require(~stale(n), "not_expired")
    do.require(~exists(Candidate, preferred), "no_preferred_holder")
    write_renewal(do, n, offset)
    do.add(leads, n)
    do.assign(work_left, (n,), work_time)


@spec.action
def renew_unanswered(do: Action, n: Candidate, offset: Real) -> None:
    """A renewal is applied, but its sender has timed out or exited."""
    write_renewal(do, n, offset)


@spec.action
def read(do: Action, n: Candidate) -> None:
    """The holder reads the Lease and does not replace it: its update is lost or conflicts, or it has sent none."""
    do.add(observed, n)


@spec.action
def time_out(do: Action, n: Candidate) -> None:
    """The duration of a record has passed since the holder first read it."""
    do.require(observed(n), "has_read")
    do.add(stale, n)


# ---- the controller


@spec.action
def miss_ping(do: Action, n: Candidate) -> None:
    """A candidate has not responded to a ping in time."""
    do.add(silent, n)


@spec.action
def grant(do: Action, n: Candidate) -> None:
    """The controller names the best candidate that responds as the holder of a released or expired Lease."""
    do.require(is_best(n), "is_best")
    do.require(remaining() <= zero, "is_free")
    do.require(regrants() | ~holder(n), "other_holder")
    do.set(holder, lambda k: k == n)
    do.remove(preferred, ANY)
    do.set(remaining, lambda: grant_duration)
    replace_record(do)


@spec.action
def prefer(do: Action, n: Candidate) -> None:
    """The controller tells the holder to step down for a better candidate."""
    do.require(is_best(n), "is_best")
    do.require(~holder(n), "other_holder")
    do.set(preferred, lambda k: k == n)
    replace_record(do)


# ---- invariants


@spec.invariant
def state_is_consistent(n: Candidate, k: Candidate) -> Formula:
    return (
        ((holder(n) & holder(k)) >> (n == k)) & (running(n) >> registered(n)) & (stale(n) >> observed(n)) & (zero <= remaining())
    )


EXCLUSION = CLOCKS, TIMING, ORDERLY_RELEASE, CHECKS_HOLDER


@spec.invariant(assumes=EXCLUSION)
def lease_outlasts_work(n: Candidate) -> Formula:
    is_timed = (zero <= work_left(n)) & (work_left(n) <= work_time) & (work_left(n) < remaining())
    return leads(n) >> (holder(n) & is_timed)


# ---- promised properties


@spec.corollary(using=["state_is_consistent", "lease_outlasts_work"], source=KEP, assumes=EXCLUSION)
def one_leader(n: Candidate, k: Candidate) -> Formula:
    """At most one candidate acts as leader, whether or not the controller grants an expired Lease to its holder again."""
    return (leads(n) & leads(k)) >> (n == k)


# ---- liveness

live = Liveness(spec)
live.stop("start", "stop", "release", "release_stale", "renew_unanswered")
live.calms("miss_ping", lambda n: ~running(n), "a process that runs responds to pings in time")
live.calms("read", lambda n: observed(n) | exists(Candidate, preferred), "updates are no longer lost")
live.fair("miss_ping", each="n")
live.fair("acknowledge", each="n")
live.settles(
    "pings_are_accurate",
    "Exactly the processes that run respond.",
    forall(Candidate, lambda n: iff(responds(n), running(n))),
    rank=[those(Candidate, lambda n: ~iff(responds(n), running(n)))],
    helpful={"miss_ping": lambda n: responds(n) & ~running(n), "acknowledge": lambda n: running(n) & silent(n)},
)
live.assume("has_the_fix", regrants(), f"assumption: {REGRANTS}", under=REGRANTS)
best = live.every("best", Candidate)
live.assume(
    "best_runs",
    running(best) & forall(Candidate, lambda n: running(n) >> (best <= n)),
    "it is the best process that keeps running",
)
live.fair("time_passes", only=lambda d: number(1) <= d, because="time passes without bound")
live.fair("grant")
live.fair("renew")
is_granted = holder(best) & ~observed(best) & ~exists(Candidate, preferred)
live.leads_to(
    "a_candidate_leads",
    "A candidate eventually becomes leader, if the controller also grants an expired Lease to its holder again.",
    TRUE,
    exists(Candidate, leads),
    rank=[those(~is_granted), those(~is_granted & (zero < remaining())), ite(is_granted, zero, remaining())],
    helpful={
        "time_passes": lambda: ~is_granted & (zero < remaining()),
        "grant": lambda: ~is_granted & (remaining() <= zero),
        "renew": lambda: is_granted,
    },
    source=KEP,
    assumes=(REGRANTS, CURRENT_CACHES),
)

# ---- pictures


@spec.picture(Candidate)
def draw(view: View, n: object) -> str:
    """`running, holder, leader`."""
    marks = {"running": running, "silent": silent, "holder": holder, "preferred": preferred, "leader": leads, "stale": stale}
    return ", ".join(word for word, relation in marks.items() if view.holds(relation, n))


# ---- witnesses and mutants

pair = {"candidate": 2}


def act(n: int, *actions: str) -> Steps:
    return tuple((action, {"n": n}) for action in actions)


challenged = (*act(1, "start", "grant", "renew"), *act(0, "start"))
"""A candidate is leader, and a better one has started."""
overtaken = Script((*challenged, "time_passes", *act(0, "grant", "renew")), pair)
lost_write = (*act(0, "start", "grant", "read"), "time_passes", *act(0, "time_out"))

spec.sometimes(
    "handover",
    "A leader steps down for a better candidate.",
    Script((*challenged, "prefer", *act(1, "stop", "release"), *act(0, "grant", "renew")), pair),
    exists(Candidate, leads),
)
spec.sometimes(
    "deadlock_as_released",
    "Without the fix, the best candidate holds an expired Lease that neither it nor the controller writes.",
    Script(lost_write, pair),
    ~regrants() & (remaining() == zero) & exists(Candidate, lambda n: is_best(n) & running(n) & holder(n) & stale(n)),
)
spec.admits(
    "regrant_after_lost_write",
    "The first update of a holder is lost. It is granted the Lease again, and renews it forever.",
    Script((*lost_write, "grant", "renew"), {"candidate": 1}, cycle=["time_passes", "acknowledge", "renew"]),
    "a_candidate_leads",
)
spec.never(
    "clock_is_behind",
    "The renewTime of a leader is so far behind that the controller grants its Lease to another.",
    breaks="one_leader",
    without=["renew.clock_is_close"],
    script=overtaken,
)
spec.never(
    "grant_before_expiry",
    "The controller grants a valid Lease to a better candidate, instead of naming it as preferredHolder.",
    breaks="one_leader",
    without=["grant.is_free"],
    script=Script((*challenged, *act(0, "grant", "renew")), pair),
)
spec.mutant(
    "paused_leader",
    "A leader is paused beyond its renew deadline.",
    breaks="one_leader",
    without=["time_passes.leader_exits_in_time"],
    script=overtaken,
)
spec.mutant(
    "default_timing_with_an_offset",
    "With the default lease of 15 s, renew deadline of 10 s and retry period of 2 s, a clock is 3 s behind.",
    breaks="one_leader",
    axioms=[
        Axiom("timing", (lease_duration == number(15)) & (work_time == number(12)) & (offset_max == number(3)), "the defaults")
    ],
    script=overtaken,
)
for hypothesis, sentence, step in (
    (ORDERLY_RELEASE, "A leader releases the Lease and works on, and another candidate is elected.", "release"),
    (CHECKS_HOLDER, "A former leader releases the Lease of its successor, and a third candidate is elected.", "release_stale"),
):
    spec.needs(hypothesis, sentence, breaks="one_leader", script=Script((*challenged, step, *act(0, "grant", "renew")), pair))
spec.never(
    "leaderless_after_lost_write",
    "As released: the first update of a holder is lost, and it and the controller wait for each other.",
    breaks="a_candidate_leads",
    without=[REGRANTS],
    script=Script(lost_write, {"candidate": 1}, cycle=["time_passes", "acknowledge"]),
)
spec.never(
    "leaderless_with_preferred_holder",
    "As released: the preferred holder crashes, and the holder yields to it forever.",
    breaks="a_candidate_leads",
    without=[REGRANTS],
    script=Script(
        (*act(1, "start", "grant"), *act(0, "start", "prefer", "stop", "miss_ping"), "time_passes"),
        pair,
        cycle=["time_passes", "acknowledge", "miss_ping"],
    ),
)

# ---- guards that are redundant for safety

for guard, because in {
    "acknowledge.runs": "only liveness needs it, so that a process that has exited is not elected forever",
    "renew.runs": "a process that has exited sends nothing",
    "renew.not_expired": "the compare-and-swap protects a late renewal; this guard only causes Kubernetes' deadlock",
    "renew.no_preferred_holder": "it only makes a holder step down for a better candidate",
    "renew_unanswered.is_holder": "its sender does not become leader",
    "grant.is_best": "any holder is safe; liveness needs one that runs",
    "grant.other_holder": "it is just as safe to grant the Lease to its holder again",
    "prefer.is_best": "only liveness needs it, so that the best holder is not deposed",
    "prefer.other_holder": "only liveness needs it, because a holder would also yield to itself",
}.items():
    spec.needs_not(guard, because)
