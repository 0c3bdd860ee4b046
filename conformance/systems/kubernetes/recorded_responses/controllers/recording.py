"""The file format of recordings of real Kubernetes controllers, and its reader.

A recording is a sequence of steps. A step starts with a line whose `do` lists actions, such as scaling a Deployment or stopping
a kubelet. Each further line states one observation: a write by a controller, an object after the cluster has converged
(`at_rest`), or the state of the cloud. `StepReader` groups the lines by step for checker.py.
"""

from collections.abc import Iterator, Sequence
from typing import Any, Literal, NamedTuple

from msgspec import UNSET, Struct, UnsetType, field

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.lines import Header, LineReader
from kubeproof.impl.apiserver.registry.kinds import KINDS

Object = dict[str, Any]
KINDS_BY_NAME = {kind.name: kind for kind in reversed(KINDS)}


class ControllersHeader(Header, kw_only=True):
    """The first line. All objects of the `kinds` are recorded after each step. With `cloud`, the cloud controllers run, too."""

    scenario: str
    controller: str
    kinds: list[str]
    steps: int
    namespaces: tuple[str, ...] = ("demo",)
    cloud: bool = False


class RejectedRequest(Struct):
    """The error response to a request of a step."""

    code: int
    reason: str | None = None


class Write(Struct):
    """What a controller has written, once or several times."""

    verb: str
    kind: str
    name: str
    set: Object = {}
    options: Object = {}
    times: int | Literal["some"] = 1
    batches: list[int] = []
    refused: int | None = None


class Line(Struct):
    """A line of the recording: the actions of a step, or one observation about it."""

    step: int
    do: list[Object] | UnsetType = UNSET
    seconds: float | None = None
    answer: RejectedRequest | None = None
    by: str = ""
    order: int = 0
    write: Write | None = None
    at_rest: str = ""
    object_: Object = field(name="object", default={})
    cloud_calls: list[Object] | UnsetType = UNSET
    cloud_has: Any = UNSET
    varies: list[str] = []


class Fact(NamedTuple):
    """A line with its number."""

    number: int
    line: Line


class Step(NamedTuple):
    """The actions of a step, how many seconds the cluster then ran, and all observations."""

    number: int
    do: list[Object]
    seconds: float | None
    facts: list[Fact]


class StepReader:
    """Joins the lines of each step."""

    def __init__(self, path: str, blocks: Iterator[bytes]) -> None:
        self._path = path
        self._lines = LineReader(path, blocks, Line, ControllersHeader)
        self.header = self._lines.header
        if unknown := [kind for kind in self.header.kinds if kind not in KINDS_BY_NAME]:
            raise InvalidInput(path, 1, f"kinds: expected those that the reference serves, got {unknown[0]}")
        if not self.header.namespaces:
            raise InvalidInput(path, 1, "namespaces: expected at least one")

    def blocks(self) -> Iterator[tuple[int, Sequence[Step]]]:
        """Yield each step with the number of its first line. Raises InvalidInput if steps are missing."""
        first = 0
        step = None
        count = 0
        for number, line in self._enumerate_lines():
            if line.do is not UNSET:
                if step:
                    yield first, [step]
                count += 1
                first = number
                step = Step(count, line.do, line.seconds, [])
            if step is None or line.step != step.number:
                raise InvalidInput(self._path, number, f"step: expected {count or 'a line with do'}, got {line.step}")
            step.facts.append(Fact(number, line))
        if step:
            yield first, [step]
        if count < self.header.steps:
            raise InvalidInput(self._path, None, f"expected {self.header.steps} steps, the trace ends after {count}")

    def _enumerate_lines(self) -> Iterator[tuple[int, Line]]:
        for first, lines in self._lines.blocks():
            yield from ((number, line) for number, line in enumerate(lines, first) if line is not None)
