"""Defines the Result that every engine returns.

A proof, a search, a trace check and a test campaign all end in a Result, so the terminal text, `--json`, the files for CI and
the exit code are each implemented once. What is special to a kind of result is in its Details. InvalidInput is how code at any
depth reports bad input, which becomes the verdict `invalid`.
"""

from dataclasses import dataclass, field
from typing import NamedTuple

from kubeproof.conformance.run.results.demands import Demand
from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.gaps import Gap
from kubeproof.conformance.run.results.verdict import Verdict


class InputError(NamedTuple):
    """The arguments of InvalidInput, as a result keeps them."""

    where: str
    line: int | None
    problem: str
    source: str | None = None


@dataclass(frozen=True, slots=True)
class Result:
    """The verdict on one input, with its explanation. It is true only if it holds."""

    subject: str
    """The input, named as the user gave it."""
    kind: str
    """What was done, as a noun: check, exploration, simulation and so on."""
    verdict: Verdict
    """`holds`, `violated`, `unknown` or `invalid`."""
    property: str | None = None
    """The id of the first violated property, if there is one."""
    message: str = ""
    """One sentence without a newline."""
    seconds: float = 0.0
    """The time that it took: wall time, or for proofs the solver's time."""
    details: Details = field(default_factory=Details)
    """The fields that this kind adds. A mapping of JSON values is converted to the type of the kind."""
    gaps: tuple[Gap, ...] = ()
    """What is missing of the work. `--json` has the reasons in the message and in `not_judged`."""
    input_error: InputError | None = None
    """What the message of an `invalid` result is made of."""
    unmet: tuple[Demand, ...] = ()
    """The demands that no work has used. They still prevent a pass after a violation or a gap is accepted."""
    used: frozenset[Demand] = frozenset()
    """The demands that its work has checked or used."""
    excused: frozenset[Demand] = frozenset()
    """The subjects of its claim that have an excuse of their own."""

    def __post_init__(self) -> None:
        if not isinstance(self.details, Details):
            from kubeproof.conformance.run.results.details.kinds import read_details  # It imports the types of all commands.

            object.__setattr__(self, "details", read_details(self.kind, self.details))

    def __bool__(self) -> bool:
        return self.verdict is Verdict.HOLDS

    def get_details[DetailsT: Details](self, type_: type[DetailsT]) -> DetailsT:
        """Return the details to a caller that knows their type, since it has called the engine. Raises TypeError otherwise."""
        if not isinstance(self.details, type_):
            raise TypeError(f"expected {type_.__name__} for {self.subject}, got {type(self.details).__name__}: {self.message}")
        return self.details

    def as_json(self) -> dict[str, object]:
        """Return the object that `--json` prints."""
        return {
            "subject": self.subject,
            "kind": self.kind,
            "verdict": self.verdict.value,
            "property": self.property,
            "message": " ".join(self.message.split()),
            "seconds": round(self.seconds, 3),
            **self.details,
        }


class InvalidInput(Exception):
    """Raised for input that cannot be checked. It says what was expected where, and becomes the verdict `invalid`.

    `where` is a file's name as the user gave it. `line` counts from 1, and is None if the input has no lines.
    `source` is the template from which the input was rendered. `advice` follows the problem after a semicolon, and `gist` is
    the problem without it.
    """

    def __init__(self, where: str, line: int | None, problem: str, *, source: str | None = None, advice: str = "") -> None:
        self.gist = problem
        if advice:
            problem += f"; {advice}"
        super().__init__(where, line, problem)  # unformatted, so that the exception can be pickled
        self.line = line
        self.source = source

    def __str__(self) -> str:
        where, line, problem = self.args
        return f"{where}: {problem}" if line is None else f"{where}:{line}: {problem}"

    @property
    def advice(self) -> str:
        """What the user can do about it, if that was given."""
        return str(self.args[2]).partition(f"{self.gist}; ")[2]

    def make_result(self, subject: str, kind: str, details: Details | None = None, *, seconds: float = 0.0) -> Result:
        """Return the `invalid` result of an input with this error."""
        if details is None:
            details = Details()
        where, line, problem = self.args
        parts = InputError(where, line, problem, self.source)
        return Result(subject, kind, Verdict.INVALID, None, str(self), seconds, details, input_error=parts)
