"""Lists the scenarios that ship, and the properties of their models."""

import inspect
from collections.abc import Iterator
from functools import cache
from pathlib import Path

from kubeproof.conformance.catalogue import SWEEP
from kubeproof.conformance.commands.bugs.references import spell_out
from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.run.settings.failures import name_faults
from kubeproof.conformance.scenarios.scenario import Scenario, list_shipped, load, read_comment
from kubeproof.conformance.scenarios.track_record import get_bug_reference
from kubeproof.conformance.systems.election import takeover
from tools.manual.markdown import code, table
from tools.manual.raft import as_typed

CHECKED = {"always": "in every state", "recoverable": "reachable from every state", "eventually": "in every fair run"}


@cache
def all_scenarios() -> list[tuple[Path, Scenario]]:
    """Return the file and the content of each scenario, in the order of the groups."""
    files = [path for group in ("quick", "full", "bugs") for path in sorted(list_shipped(group), key=lambda path: path.stem)]
    return [(path, load(path.stem)) for path in files]


def sections() -> str:
    """Return a section for each system, with its scenarios."""
    systems = sorted({scenario.system for _, scenario in all_scenarios()})
    return "\n".join(block for system in systems for block in _section(system))


def _section(system: str) -> Iterator[str]:
    own = [(path, scenario) for path, scenario in all_scenarios() if scenario.system == system]
    yield f"## {system}\n"
    if rows := [(code(path.stem), read_comment(path), path.parent.name) for path, scenario in own if scenario.bug is None]:
        yield table(("scenario", "what happens", "group"), rows)
    bugs = [
        (
            code(path.stem),
            spell_out(get_bug_reference(each)),
            read_comment(path),
            code(each.property or ""),
            code(*each.bug.refused_by.values()),
        )
        for path, each in own
        if each.bug is not None
    ]
    if bugs:
        yield table(("scenario of a bug", "reference", "what is wrong", "violates", "rejected by"), bugs)
    yield table(("setting", "default", "choices"), _list_settings(own[0][1]))


def _list_settings(scenario: Scenario) -> Iterator[tuple[str, str, str]]:
    """Yield what `--set` takes for the system of a scenario."""
    maker = scenario.maker()
    for key, parameter in inspect.signature(maker).parameters.items():
        if type(parameter.default) in (int, bool, str):
            default = as_typed(parameter.default) if isinstance(parameter.default, int) else parameter.default
            choices = [*filter(None, getattr(maker, "choices", {}).get(key, ()))]
            if key in getattr(maker, "names_failures", ()):
                choices = [*map(name_faults, choices)]
            yield code(key), default, code(*choices)


def list_modelled() -> list[tuple[Path, Scenario]]:
    """Return the scenarios that have a model, and need no third-party node."""
    return [(path, scenario) for path, scenario in all_scenarios() if scenario.node is None and scenario.system != SWEEP]


@cache
def list_models() -> list[tuple[str, Model]]:
    """Return the system and the model of each of these scenarios."""
    shipped = [(scenario.system, scenario.model()) for _, scenario in list_modelled()]
    return [*shipped, (takeover.SYSTEM, takeover.model())]  # Only a user's files lead to that system.


def properties(*systems: str) -> str:
    """Return a table of the properties that any scenario of these systems checks."""
    models = [model for system, model in list_models() if system in systems]
    rows = {
        each.id: (code(each.id), each.sentence, checked)
        for model in models
        for kind, checked in CHECKED.items()
        for each in getattr(model, kind)
    }
    return table(("property", "what it says", "checked"), rows.values())
