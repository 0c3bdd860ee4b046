"""`kubeproof.step`: steps through a model by hand, in a test or a notebook, as `--interactive` does in a browser."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from typing import TYPE_CHECKING

from kubeproof.conformance.commands.options import list_assignments
from kubeproof.conformance.library.arguments import Path, Setting, locate_function
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.releases import GivenRelease, spell_release

if TYPE_CHECKING:
    from kubeproof.conformance.explore.system import Model
    from kubeproof.conformance.interactive.stepper import Position


def step(scenario: Path, *, node: str | None = None, release: GivenRelease = None, **settings: Setting) -> Position:
    """Return the first state of a scenario, from which one can take steps, go back and search.

    `scenario` and `settings` are those of `explore`. Given a counterexample or a saved path (`.ndjson`), it returns the position
    at its end. For a model of your own, use `step_model`. Raises InvalidInput.
    """
    from kubeproof.conformance.interactive.runs import open_run
    from kubeproof.conformance.interactive.stepper import Stepper
    from kubeproof.conformance.scenarios.scenario import load

    name = "" if callable(scenario) else os.fspath(scenario)
    if not name or name.endswith(".py") or ".py:" in name:
        raise InvalidInput("step()", None, "expected a scenario or a Run; for a model of your own, use `with step_model(...)`")
    texts = list_assignments(settings)
    if release is not None:
        texts.append(f"release={spell_release(release)}".lower())
    if ".ndjson" not in os.path.basename(name):
        return Stepper(load(name, texts, node), first_number=0).start
    _require_no_settings(name, texts)
    return open_run(name, node=node, first_number=0)


@contextmanager
def step_model(model: Path | Callable[..., Model], run: Path | None = None, **settings: Setting) -> Iterator[Position]:
    """Step through a model of your own, given as FILE.py[:NAME] or as its function. Its file stays imported in the block.

    The block gets the first state, or the position at the end of a `run` of this model. Raises InvalidInput.
    """
    from kubeproof.conformance.interactive.runs import open_run
    from kubeproof.conformance.interactive.stepper import Stepper
    from kubeproof.conformance.scenarios.own_model import import_model

    name = locate_function(model) if callable(model) else os.fspath(model)
    texts = list_assignments(settings)
    with ExitStack() as stack:
        own = stack.enter_context(import_model(name))
        if run is None:
            position = Stepper(own.make_scenario(settings=texts)).start
        else:
            _require_no_settings(os.fspath(run), texts)
            position = open_run(os.fspath(run), own)
        imported = stack.pop_all()
    # An exception of the block, such as a failed assertion, is not one of the model.
    try:
        yield position
    finally:
        imported.close()


def _require_no_settings(run: str, settings: list[str]) -> None:
    if settings:
        raise InvalidInput(run, None, f"expected no settings with a Run, which has its own, got {settings[0]}")
