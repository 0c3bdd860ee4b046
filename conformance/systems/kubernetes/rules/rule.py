"""The decorators that declare a rule, and the values that a rule returns. CONTRIBUTING.md has an example.

A rule is one guarantee of Kubernetes, written as a function. `@on("pods", when=BINDS, ...)` declares a safety rule, which is
called with each matching write and the history up to it. `@converged(...)` declares a rule about the final state, once the
controllers have nothing left to do. The function's name is the rule's id, and its docstring is shown to users.

A rule returns a `Check`: True if it holds, a `Mismatch` if not, and None if it does not apply. A rule about the converged
state may instead yield a check for each object. Commands turn each mismatch into a finding, so that none hides another.

In a log, a query for missing objects ends a rule. So a rule reads objects only when they can change its result, and joins
independent demands with `all_of` or `for_all`.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from operator import call
from typing import Any, Literal, NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Unrecorded
from kubeproof.impl.apiserver.messages import Request

# ---- what a rule is checked on, besides the writes of single kinds

WRITE = "write"
"""A write of any kind."""
CONVERGED = "converged"
"""The state in which no component has anything left to do."""
RESPONSE = "response"
"""The Outcome of a user's request that is not forbidden."""
FORBIDDEN = "forbidden"
"""The Outcome of a request that must not change anything."""
RESYNC = "resync"
"""A moment in a script at which no process has work, and no watch is delayed."""

# ---- what a rule may need besides stored objects. It runs only where all its needs are available.

CLOUD = "cloud"
"""The state of the simulated cloud. A rule can also be checked on each change of it."""
MACHINES = "machines"
"""The simulated machines, with their containers."""
CACHES = "caches"
"""The informer caches of the controller managers."""
FLAGS = "flags"
"""The command-line flags of the components."""
BODIES = "bodies"
"""The bodies and headers of requests."""
SCRIPT = "script"
"""A script of scripted/, because the rule relies on its setup, such as its webhooks, or on all earlier writes."""
REFERENCE = "reference"
"""The reference implementation, in scripts and simulations, because Kubernetes itself does not give the guarantee."""
CONFORM = "conform"
"""A test of `kubeproof conform`, which knows when a component rests, has the hazards of releases, and can allocate devices."""
RECORD = "record"
"""The finished record of a test of one component, which has each write with what its sender had observed."""

DOCS = "https://kubernetes.io/docs/"


class Outcome(NamedTuple):
    """A request, with the status code and the body of its response, and whether it has changed the store."""

    request: Request
    code: int
    has_written: bool
    body: Any


class Mismatch(NamedTuple):
    """A failed check: what the rule expected, and what it got. It is falsy. `about` defaults to the written object."""

    expected: str
    got: object
    about: Object | None = None
    code: str = ""
    """Tells the ways apart in which the rule can fail."""
    related: Sequence[Object] = ()
    """Further objects that are involved, such as the wrong pod of a workload."""
    others: Sequence[Mismatch] = ()
    """The further mismatches that `each_of` has combined with this one."""

    def __bool__(self) -> bool:
        return False


Check = Mismatch | Literal[True] | None
"""True if a rule is kept, and None where it does not apply, so that a run which never tests it is noticed."""


def expect(
    holds: object, expected: str, got: object, about: Object | None = None, *, code: str = "", related: Sequence[Object] = ()
) -> Check:
    """Return True if the condition holds, and otherwise a Mismatch."""
    return True if holds else Mismatch(expected, got, about, code, related)


def any_of(results: Iterable[Check]) -> Check:
    """Return True if the rule holds in any of several possible cases, and otherwise the first violation, if there is one."""
    first = None
    for result in results:
        if result:
            return True
        if first is None:
            first = result
    return first


def each_of(results: Iterable[Check]) -> Check:
    """Combine the checks of several objects: return all mismatches as one, else True if the rule applied, else None."""
    combined: Check = None
    mismatches: list[Mismatch] = []
    for result in results:
        if result:
            combined = True
        elif result is not None:
            mismatches += list_mismatches(result)
    if mismatches:
        return mismatches[0]._replace(others=mismatches[1:])
    return combined


def for_each[Value](values: Iterable[Value], check: Callable[[Value], Check]) -> Check:
    """Return all mismatches among some values, even if a trace lacks the objects for others. Raises Unrecorded without one."""
    results = []
    missing = None
    for value in values:
        try:
            results.append(check(value))
        except Unrecorded as error:
            missing = missing or error
    combined = each_of(results)
    if missing and not isinstance(combined, Mismatch):
        raise missing
    return combined


def for_all[Value](values: Iterable[Value], check: Callable[[Value], Check]) -> Check:
    """Return the first mismatch among some values, even if logs lack the objects for others. Raises Unrecorded without one."""
    combined: Check = None
    missing = None
    for value in values:
        try:
            result = check(value)
        except Unrecorded as error:
            missing = missing or error
            continue
        if isinstance(result, Mismatch):
            return result
        combined = combined or result
    if missing:
        raise missing
    return combined


def all_of(*demands: Callable[[], Check]) -> Check:
    """Check independent demands in the manner of `for_all`."""
    return for_all(demands, call)


def list_mismatches(result: Check) -> list[Mismatch]:
    """Return each mismatch of a check by itself."""
    if not isinstance(result, Mismatch):
        return []
    return [result._replace(others=()), *result.others]


class Rule(NamedTuple):
    """A guarantee of Kubernetes as a function. Its docstring has the guarantee, and from "Otherwise" on the reason for it.

    It is checked on the `changes` that the `actors` make to objects of the `kinds`; empty means all. It `reads` objects of
    further kinds, and `needs` more than objects if that is not empty. It is `monotone` in a kind if further objects of that
    kind could excuse no violation, so that logs which lack some can still prove one.
    """

    holds: Callable[[Any, History], Check]
    id: str
    sentence: str
    reason: str
    source: str
    kinds: tuple[str, ...]
    actors: Collection[str] = ()
    changes: Collection[str] = ()
    reads: Collection[str] = ()
    needs: Collection[str] = ()
    monotone: Collection[str] = ()

    def __hash__(self) -> int:
        """Rules are looked up in tables, although their collections may be lists or sets."""
        return hash(self.id)


def on(
    *kinds: str,
    by: Collection[str] = (),
    when: Collection[str] = (),
    reads: Collection[str] = (),
    needs: Collection[str] = (),
    monotone: Collection[str] = (),
    source: str,
) -> Callable[[Callable[[Any, History], Check]], Rule]:
    """Declare a rule that is checked after writes of these kinds. `source` is a URL, or a page below DOCS."""

    def declare(holds: Callable[[Any, History], Check]) -> Rule:
        sentence, otherwise, reason = " ".join((holds.__doc__ or "").split()).partition(" Otherwise")
        url = source if "://" in source else DOCS + source
        names = map(_to_tuple, (by, when, reads, needs, monotone))
        return Rule(holds, holds.__name__, sentence, (otherwise + reason).strip(), url, kinds, *names)

    return declare


def converged(
    *reads: str, needs: Collection[str] = (), source: str
) -> Callable[[Callable[[History], Check | Iterator[Check]]], Rule]:
    """Declare a rule about objects of some kinds that is checked when the cluster has converged."""

    def declare(holds: Callable[[History], Check | Iterator[Check]]) -> Rule:
        def check(_cause: object, history: History) -> Check:
            result = holds(history)
            return each_of(result) if isinstance(result, Iterator) else result

        rule = on(CONVERGED, reads=reads, needs=needs, source=source)(holds)  # type: ignore[arg-type]
        return rule._replace(holds=check)

    return declare


def _to_tuple(names: Collection[str]) -> tuple[str, ...]:
    """Return names as a tuple. A single name may be given as a string."""
    return (names,) if isinstance(names, str) else tuple(names)
