"""An operator of a user, as a model: its replicas beside the API server, of which any may lead, be paused and crash."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, Protocol

from kubeproof.conformance.explore.system import Event, Model, Property, Recoverable
from kubeproof.conformance.systems.kubernetes.model.api import Answers, Api, Sent, View
from kubeproof.conformance.systems.kubernetes.model.model import CHAIN_MAX, describe
from kubeproof.conformance.systems.kubernetes.model.objects import ACCOUNT
from kubeproof.conformance.systems.kubernetes.model.programs import API, LATE, Busy, Call, Done, Program, Programs, Work
from kubeproof.conformance.systems.kubernetes.model.users import User, send
from kubeproof.impl.client.requests import Object


class Request(Protocol):
    """Sends a request, and returns the code and the object of the response. Patches are merged."""

    def __call__(self, method: str, path: str, value: Object | None = None, /) -> tuple[int, Object]: ...


IDLE = "idle"
Reconcile = Callable[[Request], object]
"""One pass of an operator: it reads and writes by requests alone."""


class _Sends(BaseException):
    """Ends a pass at its next request. Operators catch Exception."""


@dataclass(frozen=True)
class Operator(Program):
    """A replica, which remembers nothing from one pass to the next.

    A pass is run again from its start for each answer, until it has got them all.
    """

    reconcile: Reconcile
    server: int
    _next: dict[Answers, Sent | None] = field(default_factory=dict, compare=False)

    def initial(self) -> str:
        return IDLE

    def events(self, _state: str) -> Iterator[Event]:
        yield Event("reconcile")
        yield Event("crash")

    def do(self, state: str, event: Event) -> Work:
        if event.name == "crash":
            return Done(state)
        answers: Answers = ()
        while sent := self._request(answers):
            answers = (*answers, (yield Call(API, sent, is_write=sent.method != "GET")))
        return None

    def _request(self, answers: Answers) -> Sent | None:
        """The request after these answers, None at the end of the pass."""
        if answers not in self._next:
            self._next[answers] = self._run(answers)
        return self._next[answers]

    def _run(self, answers: Answers) -> Sent | None:
        left, found = iter(answers), []

        def request(method: str, path: str, value: Object | None = None) -> tuple[int, Object]:
            answer = next(left, None)
            if answer is None:
                found.append(send(method, path, value, self.server))
                raise _Sends
            return answer.code, answer.body

        try:
            self.reconcile(request)
        except _Sends:
            return found[0]
        return None


Rule = Callable[[View], bool]
"""A function of the objects, whose name and docstring are those of the property: `view.all("pods")` lists the pods."""
Change = tuple[str, str] | tuple[str, str, Object]
"""A request of a user: method, path and object."""


def operator_model(
    reconcile: Reconcile,
    *,
    always: Sequence[Rule] = (),
    recoverable: Sequence[Rule] = (),
    setup: Sequence[Change] = (),
    changes: Sequence[Change] = (),
    replicas: int = 2,
    pauses: int = 1,
    lagging: int = 0,
) -> Model:
    """Build a model of an operator beside the API server.

    Its `replicas` lead in turns, in any order. `pauses` times a leader stands still before a write: others lead, and then it goes
    on or crashes. The last `lagging` replicas have an API server that is behind, as requests with resourceVersion=0 show.
    After the requests of the `setup`, a user makes the `changes`, each at any time.

    What is `always` true is checked in every state. What is `recoverable` must be possible from each, without another pause.
    """
    servers = [max(0, number - (replicas - lagging)) for number in range(1, replicas + 1)]
    programs: dict[str, Program] = {f"replica {number}": Operator(reconcile, each) for number, each in enumerate(servers, 1)}
    if changes:
        programs["user"] = User(tuple([send(*each) for each in changes]))
    server = Api([ACCOUNT, *[send(*each) for each in setup]], lagging=lagging)
    system = Programs({API: server, **programs}, has_late_writes=pauses > 0)

    def on(rule: Rule) -> Callable[..., bool]:
        return lambda stored, *_: rule(View(server, stored))

    return Model(
        system,
        system.names,
        messages_max=0,
        chain_max=CHAIN_MAX,
        budgets={LATE: pauses},
        always=tuple([Property(rule.__name__, _sentence(rule), on(rule), None) for rule in always]),
        recoverable=tuple([Recoverable(rule.__name__, _sentence(rule), on(rule), without=(LATE,)) for rule in recoverable]),
        describe=_describe,
    )


def _sentence(rule: Rule) -> str:
    return (rule.__doc__ or rule.__name__.replace("_", " ")).strip().partition("\n")[0]


def _describe(value: Any) -> str:
    return "stands still before a write" if isinstance(value, Busy) else describe(value)
