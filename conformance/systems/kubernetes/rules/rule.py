"""How a rule is declared, and what it returns. CONTRIBUTING.md has an example."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from typing import Any, Literal, NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.impl.apiserver.messages import Request

WRITE = "write"
"""Stands for the writes of all kinds."""
CONVERGED, RESPONSE, FORBIDDEN = "converged", "response", "forbidden"
"""What rules are checked on, besides writes and changes in the CLOUD: the state in which nothing is due, the Outcome of each
request of the user that is not forbidden, and that of a request that must not change anything."""
RESYNC = "resync"
"""The event of a script after which no process has work, and no watch is delayed."""
CLOUD, MACHINES, CACHES, FLAGS, BODIES, SCRIPT = "cloud", "machines", "caches", "flags", "bodies", "script"
"""What a rule may need besides objects: the optional parts of a history, the bodies and headers of requests, or a script. That
is so if it relies on the webhooks of its script, or on all earlier writes."""
REFERENCE = "reference"
"""The need of a rule whose guarantee only the reference gives, in scripts and simulations."""
DOCS = "https://kubernetes.io/docs/"


class Outcome(NamedTuple):
    """A request, with the status code and the body of its response, and whether it has changed the store."""

    request: Request
    code: int
    has_written: bool
    body: Any


class Violation(NamedTuple):
    """What a rule has expected of an object, and what it got. Without `about` that is the written object."""

    expected: str
    got: object
    about: Object | None = None

    def __bool__(self) -> bool:
        return False


Finding = Violation | Literal[True] | None
"""True if a rule is kept, and None where it does not apply, so that a run which never tests it is noticed."""


def expect(is_so: object, expected: str, got: object, about: Object | None = None) -> Finding:
    """Return that a rule is kept if something is so, and otherwise its violation."""
    return True if is_so else Violation(expected, got, about)


def any_of(findings: Iterable[Finding]) -> Finding:
    """Return that a rule is kept if it is in one of several possible cases, and otherwise the first violation."""
    first = None
    for finding in findings:
        if finding:
            return True
        if first is None:
            first = finding
    return first


def each_of(findings: Iterable[Finding]) -> Finding:
    """Return the first violation among the findings about several objects, or else whether the rule applies to one."""
    applied = [finding for finding in findings if finding is not None]
    return min(applied, key=bool, default=None)


class Rule(NamedTuple):
    """A guarantee of Kubernetes as a function. Its docstring has the guarantee, and from "Otherwise" on the reason for it.

    It is checked on the `changes` that the `actors` make to objects of the `kinds`; empty means all. It `reads` objects of
    further kinds, and `needs` more than objects if that is not empty.
    """

    holds: Callable[[Any, History], Finding]
    id: str
    sentence: str
    reason: str
    source: str
    kinds: tuple[str, ...]
    actors: Collection[str] = ()
    changes: Collection[str] = ()
    reads: Collection[str] = ()
    needs: Collection[str] = ()


def on(
    *kinds: str,
    by: Collection[str] = (),
    when: Collection[str] = (),
    reads: Collection[str] = (),
    needs: Collection[str] = (),
    source: str,
) -> Callable[[Callable[[Any, History], Finding]], Rule]:
    """Declare a rule that is checked after writes of these kinds. `source` is a URL, or a page below DOCS."""

    def declare(holds: Callable[[Any, History], Finding]) -> Rule:
        sentence, otherwise, reason = " ".join((holds.__doc__ or "").split()).partition(" Otherwise")
        url = source if "://" in source else DOCS + source
        return Rule(
            holds, holds.__name__, sentence, (otherwise + reason).strip(), url, kinds, *map(_set, (by, when, reads, needs))
        )

    return declare


def converged(*reads: str, needs: Collection[str] = (), source: str) -> Callable[[Callable[[History], Finding]], Rule]:
    """Declare a rule about objects of some kinds that is checked when the cluster has converged."""

    def declare(holds: Callable[[History], Finding]) -> Rule:
        rule = on(CONVERGED, reads=reads, needs=needs, source=source)(holds)  # type: ignore[arg-type]
        return rule._replace(holds=lambda _, history: holds(history))

    return declare


def _set(names: Collection[str]) -> tuple[str, ...]:
    """A single name stands for itself."""
    return (names,) if isinstance(names, str) else tuple(names)
