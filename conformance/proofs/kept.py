"""Keeps the proofs of the shipped specifications in the cache (run/disk/kept.py), at two levels.

- The outcomes of one specification depend on the prover, on its hints, and on its module with those that this imports. So after
  an edit, the solver gets only the obligations and controls of what rests on the edited file.
- The results of a whole command depend on the prover and on all of models/. A hit loads no specification.

Only what has succeeded is kept, so a counterexample is always fresh. A user's specification is a program that may read anything.
It has no sound key, and is never kept. `--mutants` and `--update-hints` use no kept proofs either.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import cache
from hashlib import sha256
from pathlib import Path

from kubeproof.conformance.explore.dependencies import find_direct_imports
from kubeproof.conformance.proofs.work import PROVER, SOLVER, Control, ControlOutcome, ProofOptions, get_task
from kubeproof.conformance.run.disk.kept import Entry
from kubeproof.conformance.run.disk.unfinished import PACKAGE, has_program_changed
from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.details.proof import ProofDetails
from kubeproof.conformance.run.results.result import Result
from kubeproof.models.catalogue import LINKS
from kubeproof.models.logic.prover import Outcome, Task
from kubeproof.models.logic.unbounded import Status

MODELS = PACKAGE / "models"

_PackedResults = list[tuple[Result, ProofDetails]]
"""The details stand apart, since `Result` does not declare their type."""
_Outcomes = list[Outcome | ControlOutcome]


def recall_or_prove(request: object, how: ProofOptions, prove: Callable[[], Iterable[Result]]) -> list[Result]:
    """Return the kept results of a request, or else those of `prove`. `repr(request)` must say what that proves."""
    key = request, SOLVER, sorted(how.hints.items()), how.opinion is not None, how.has_all_controls, how.releases
    entry: Entry[_PackedResults] = Entry(key, _PackedResults, (*PROVER, "models"))
    if kept := entry.recall():
        for _, details in kept.value:
            details.kept = details.kept or kept.time
        return [replace(result, details=details, seconds=0.0) for result, details in kept.value]
    results = [*prove()]
    if all(results):
        entry.keep([(replace(result, details=Details()), result.get_details(ProofDetails)) for result in results])
    return results


class KeptOutcomes:
    """The obligations and controls of some shipped specifications that earlier runs have proven."""

    def __init__(self, names: Iterable[str], how: ProofOptions) -> None:
        self._entries = {name: _make_entry(name, how) for name in names}
        self._times: dict[str, str] = {}
        self.outcomes: dict[Task | Control, Outcome | ControlOutcome] = {}
        for name, entry in self._entries.items():
            if kept := entry.recall():
                self._times[name] = kept.time
                self.outcomes |= {get_task(outcome): outcome for outcome in kept.value}

    def find_time(self, tasks: Sequence[Task | Control]) -> str | None:
        """Return when the last of these tasks was kept, or None unless all were."""
        if not all(task in self.outcomes for task in tasks):
            return None
        return max((self._times[task.spec] for task in tasks), default=None)

    def keep(self, outcomes: Iterable[Outcome | ControlOutcome]) -> None:
        """Add those of the outcomes that have succeeded to the cache."""
        if not self._entries or has_program_changed(("models",)):  # An entry watches only the prover.
            return
        added: dict[str, _Outcomes] = defaultdict(list)
        for outcome in filter(_has_succeeded, outcomes):
            added[get_task(outcome).spec].append(_clear_seconds(outcome))
        for name, new in added.items():
            old = [outcome for task, outcome in self.outcomes.items() if task.spec == name]
            self._entries[name].keep(old + new)


def _has_succeeded(outcome: Outcome | ControlOutcome) -> bool:
    if isinstance(outcome, ControlOutcome):
        return outcome.wrong is None
    return outcome.status is Status.PROVED and outcome.second in (None, Status.PROVED)


def _clear_seconds(outcome: Outcome | ControlOutcome) -> Outcome | ControlOutcome:
    if isinstance(outcome, ControlOutcome):
        return outcome._replace(seconds=0.0)
    return replace(outcome, seconds=0.0)


def _make_entry(name: str, how: ProofOptions) -> Entry[_Outcomes]:
    sources = {str(path.relative_to(MODELS)): sha256(path.read_bytes()).hexdigest() for path in list_sources(name)}
    return Entry((name, sources, SOLVER, how.hints.get(name), how.opinion is not None), _Outcomes, PROVER)


def list_sources(name: str) -> list[Path]:
    """Return the files of models/ that define a specification or a link, apart from those of the prover."""
    catalogue = MODELS / "catalogue.py"
    folder = MODELS / "links" if name in LINKS else MODELS
    found = set()
    package = folder / name / "__init__.py"
    waiting = [folder / "__init__.py", package if package.exists() else folder / f"{name}.py"]
    while waiting:
        path = waiting.pop()
        if path not in found:
            found.add(path)
            waiting += _list_imported_models(path)
    if catalogue in found:  # It can load any specification by its name.
        return sorted(MODELS.rglob("*.py"))
    return sorted({catalogue, *found})


@cache
def _list_imported_models(module: Path) -> list[Path]:
    return [path for path in find_direct_imports(module) if path.is_relative_to(MODELS) and MODELS / "logic" not in path.parents]
