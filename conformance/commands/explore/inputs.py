"""Loads or explores a scenario, which may have the files of a user's cluster and invariants."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from kubeproof.conformance.catalogue import SWEEP
from kubeproof.conformance.commands.configured_folder import find_folder
from kubeproof.conformance.commands.expectations import read_expectations
from kubeproof.conformance.commands.options import require_distinct_settings
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict

if TYPE_CHECKING:
    from kubeproof.conformance.failover_search.result import Expectations
    from kubeproof.conformance.scenarios.explore import How
    from kubeproof.conformance.scenarios.scenario import Scenario
    from kubeproof.conformance.systems.kubernetes.invariants import Invariant

FAILOVER = "failover"
_SYSTEM_KEY = re.compile(r"""(^|[{,] *)["']?system["']? *:""", re.MULTILINE)


class UserInputs(NamedTuple):
    """What a user adds to a scenario of the system `failover` or `sweep`. Invariants are written as NAME=CEL."""

    files: Sequence[str] = ()
    always: Sequence[str] = ()
    eventually: Sequence[str] = ()


def split_arguments(arguments: Sequence[str]) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Separate the scenarios on a command line from the files that belong to the scenario `failover` or `sweep`."""
    takes_files = FAILOVER in arguments or any(
        argument.partition("-")[0] == SWEEP and "." not in argument for argument in arguments
    )
    files = tuple(filter(_is_input, arguments)) if takes_files else ()
    return tuple(argument for argument in arguments if argument not in files), files


def allow_all_faults(settings: Sequence[str]) -> list[str]:
    """Return the settings of a failover with every kind of fault, unless they choose some."""
    from kubeproof.conformance.systems.kubernetes.failover_model.transitions.faults import KINDS

    if any(setting.startswith("fault=") for setting in settings):
        return [*settings]
    return [*settings, f"fault={','.join(KINDS)}"]


def _is_input(argument: str) -> bool:
    """Whether an argument is neither the name nor the file of a scenario. A pipe can be read only once, and so is none."""
    from kubeproof.conformance.run.reading.ndjson import read_text
    from kubeproof.conformance.scenarios.scenario import FILE_BYTES_MAX, GROUPS, list_shipped

    if any(argument == path.stem for group in GROUPS for path in list_shipped(group)):
        return False
    if not os.path.isfile(argument):
        return argument == "-" or os.path.exists(argument) or "/" in argument or "." in argument
    try:
        text = "" if os.path.getsize(argument) > FILE_BYTES_MAX else read_text(argument, Limits()).decode(errors="replace")
    except InvalidInput:
        return True
    return "apiVersion" in text or not _SYSTEM_KEY.search(text)


def explore_input(
    name: str, settings: Sequence[str], inputs: UserInputs, limits: Limits, how: How, seed: int | None = None
) -> Result:
    """Explore the scenario of this name. A `seed` chooses the schedule of a sweep. Raises InvalidInput."""
    from kubeproof.conformance.scenarios.demands import list_scenario_demands
    from kubeproof.conformance.scenarios.explore import explore
    from kubeproof.conformance.scenarios.scenario import list_stated, load

    scenario = load(name, settings, how.node, inputs.files)
    if scenario.system == SWEEP and seed is not None:
        settings = [*settings, f"seed={seed}"]
        require_distinct_settings(settings)
        scenario = load(name, settings, how.node, inputs.files)
    if scenario.system == SWEEP and scenario.files:
        from kubeproof.conformance.sweep_inputs.result import sweep_files

        return sweep_files(name, scenario, list_stated(name, settings), _read_expectations(inputs), limits, how)
    if _has_several_searches(scenario):
        from kubeproof.conformance.failover_search.result import explore_files

        return explore_files(name, scenario, list_stated(name, settings), _read_expectations(inputs), limits, how)
    if scenario.system in (FAILOVER, SWEEP):
        reject_idle_demands(name, scenario, settings, inputs)
    else:
        how = replace(
            how, demands=(*list_scenario_demands(name, scenario, settings, how.refines, has_other_node=bool(how.node)),)
        )
    result = explore(name, settings, limits, replace(how, invariants=_write_invariants(inputs)))
    return confirm_pass(result, name, scenario, settings, limits, how)


def reject_idle_demands(name: str, scenario: Scenario, settings: Sequence[str], inputs: UserInputs) -> None:
    """Raise InvalidInput for a setting or an invariant that the built-in workload of a failover or a sweep has no use for."""
    from kubeproof.conformance.scenarios.idle_settings import reject_idle_invariants, reject_idle_settings
    from kubeproof.conformance.scenarios.scenario import list_stated

    if scenario.system == FAILOVER:
        reject_idle_settings(scenario, list_stated(name, settings), [scenario])
    if table := scenario.invariants | _write_invariants(inputs):
        reject_idle_invariants(scenario, table)


def confirm_pass(result: Result, name: str, scenario: Scenario, settings: Sequence[str], limits: Limits, how: How) -> Result:
    """Return a result, unless it lets a forbidden hazard of a built-in failover pass. That also needs a second delay."""
    if scenario.system != FAILOVER or result.verdict is not Verdict.HOLDS or not (scenario.forbid or how.forbids):
        return result
    from kubeproof.conformance.failover_search.result import try_second_delay
    from kubeproof.conformance.scenarios.scenario import list_stated

    return try_second_delay(name, scenario, list_stated(name, settings), result, limits, how)


def load_input(
    name: str, settings: Sequence[str], inputs: UserInputs, node: str | None = None, tell: Callable[[str], object] | None = None
) -> Scenario:
    """Return a scenario that needs no files. Of several searches it is the first, as it will `tell`. Raises InvalidInput."""
    from kubeproof.conformance.scenarios.scenario import list_stated, load

    scenario = load(name, settings, node, inputs.files)
    if _has_several_searches(scenario):
        from kubeproof.conformance.failover_search.result import choose_scenario

        chosen, note = choose_scenario(name, scenario, list_stated(name, settings), _read_expectations(inputs))
        if note and tell:
            tell(note)
        return chosen
    return scenario.add_invariants(_write_invariants(inputs))


def load_names(name: str, settings: Sequence[str], inputs: UserInputs, chosen: Scenario) -> tuple[dict[str, str], list[str]]:
    """Return the names in the user's files for the scenario that `load_input` has `chosen`. Raises InvalidInput."""
    from kubeproof.conformance.failover_search.result import choose_names
    from kubeproof.conformance.scenarios.scenario import list_stated, load

    scenario = load(name, settings, None, inputs.files)
    return choose_names(name, scenario, list_stated(name, settings), _read_expectations(inputs), chosen)


def _has_several_searches(scenario: Scenario) -> bool:
    if scenario.system == SWEEP:
        return False
    if scenario.files or not scenario.options.get("feature_gates"):
        return bool(scenario.files)
    from kubeproof.conformance.failover_search.elections import names_gate

    return names_gate(scenario)


def has_files(name: str) -> bool:
    """Whether the result of a scenario depends on further files."""
    from kubeproof.conformance.scenarios.scenario import load

    try:
        return bool(load(name).files)
    except InvalidInput:  # Its exploration reports that.
        return False


def _read_expectations(inputs: UserInputs) -> Expectations:
    from kubeproof.conformance.failover_search.result import Expectations

    return Expectations(_read_invariants(inputs), *read_expectations(find_folder(inputs.files)))


def _read_invariants(inputs: UserInputs) -> Sequence[Invariant]:
    from kubeproof.conformance.systems.kubernetes.invariants import READABLE, parse_invariant_options

    return [invariant.resolve(READABLE) for invariant in parse_invariant_options(inputs.always, inputs.eventually)]


def _write_invariants(inputs: UserInputs) -> dict[str, object]:
    if not (inputs.always or inputs.eventually):
        return {}
    from kubeproof.conformance.failover_search.invariants import write_table

    return write_table(_read_invariants(inputs))
