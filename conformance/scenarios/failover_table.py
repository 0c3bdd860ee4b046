"""`kubeproof explore failover --all`: the table of what each failure of the control plane can do to each kind of workload.

Rows are workloads and columns are faults. Each cell is a separate exploration of the failover model
(systems/kubernetes/failover_model), whose result lists the *hazards* that it reaches: harmful situations that Kubernetes does
not rule out. This module selects the cells and explores one at a time; the command line prints them.

With pairs, each row also has a cell for every two faults. The cells of a row share what they have memoized.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from itertools import combinations_with_replacement
from typing import NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.collector import collect_exempted, exempt_from_collector
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.settings.names import explain_unknown_value
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.scenarios.explore import How, explore
from kubeproof.conformance.scenarios.idle_settings import reject_idle_settings
from kubeproof.conformance.scenarios.scenario import Scenario, list_stated, load
from kubeproof.conformance.systems.kubernetes.failover_model.checks.properties import HAZARDS
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.sharing import Sharing
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import OVERVIEW
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.rules.guarantees import translate_id

FAULTS = (faults.NONE, *[fault for fault in faults.NAMES if fault != faults.NONE])
"""The columns. The first one tells which hazards need no fault at all."""
SMALLER = {"cronjob": ("deletions=0",)}
"""Settings that keep a row fast, unless the user overrides them. The row of Jobs covers the deletion of a Job's pod."""
SHARED_STATES_MAX = 1_000_000
"""After so many states, the memos of earlier cells are freed."""
Confirm = Callable[[Result, str, Scenario, Sequence[str], Limits, How], Result]
"""Returns the result of a scenario with its name and settings, after the further searches that a pass needs."""


class Cell(NamedTuple):
    """A workload under a fault. That may be a mix of kinds, or a `pair` of them."""

    workload: str
    fault: str
    pair: tuple[str, ...] = ()

    @property
    def settings(self) -> tuple[str, ...]:
        """The arguments of `--set` that select it."""
        workload = f"workload={self.workload}"
        if not self.pair:
            return workload, f"fault={self.fault}"
        if self.pair[1] == faults.NODE:
            # A mix would also lose two nodes. That, or the deletion of a pod, makes each of these searches ten times as large.
            return workload, f"fault={self.pair[0]}", "faults=1", "outages=1", "deletions=0"
        return workload, f"fault={','.join(dict.fromkeys(self.pair))}", "faults=2"


class Table:
    """The explorations of a scenario. A `workload` or a `fault` among the settings selects a single row or column.

    With `has_pairs`, there are columns for pairs of faults as well, and a `fault` among the settings lists the kinds to pair.
    The hazards that `how` forbids are violations in the cells that have them. Raises InvalidInput.
    """

    def __init__(self, name: str, settings: Sequence[str], how: How, confirm: Confirm, *, has_pairs: bool = False) -> None:
        scenario = load(name, settings)
        if scenario.system != "failover":
            raise InvalidInput("--all", None, f"expected a failover, as in `kubeproof explore failover --all`, got {name}")
        if scenario.forbid:
            problem = f"expected no `forbid` in {name}, as each workload has other hazards; use --forbid instead"
            raise InvalidInput("--all", None, problem)
        if has_pairs and scenario.size["faults"] != 1:
            problem = f"expected faults=1, got faults={scenario.size['faults']}: remove that setting, as --pairs itself tries two"
            raise InvalidInput("--pairs", None, problem)
        forbids = tuple([translate_id(id_, HAZARDS) for id_ in how.forbids])
        for hazard in forbids:
            if hazard not in HAZARDS:
                raise InvalidInput("--forbid", None, explain_unknown_value(hazard, HAZARDS))
        self.name = name
        self.release = choose_release(scenario.release).model
        self.settings = settings
        self._how = replace(how, forbids=forbids, skips_covered=True)
        self._confirm = confirm
        self._sharing = Sharing()
        self._shared_states = 0
        self.cells = {" ".join((name, *cell.settings)): cell for cell in _select_cells(settings, has_pairs=has_pairs)}
        """The cells by the subjects of their results."""
        self._has_one_row = len({cell.workload for cell in self.cells.values()}) == 1
        self._reject_idle(scenario, has_pairs=has_pairs)

    def explore_cell(self, subject: str, limits: Limits) -> Result:
        """Explore one cell. Its result has the `workload` and the `fault`."""
        cell = self.cells[subject]
        settings = self._list_settings(cell)
        if self._shared_states > SHARED_STATES_MAX or limits.has_memory_limit:
            self._sharing = Sharing()
            self._shared_states = 0
            collect_exempted()
        with self._sharing.activate(), exempt_from_collector():
            how = self._select_forbidden(settings)
            result = explore(self.name, settings, limits, how)
            if how.forbids and not cell.pair:  # The further searches have one fault, so other cells have those of a pair.
                result = self._confirm(result, self.name, load(self.name, settings), settings, limits, how)
        self._shared_states += result.get_details(ExplorationDetails).distinct or 0
        details = ExplorationDetails(workload=cell.workload, fault=cell.fault) | result.details
        return replace(result, subject=subject, details=details)

    def get_batch(self, subject: str) -> str:
        """Return the same value for the cells that one worker should explore: those of a row, unless there is only one."""
        return subject if self._has_one_row else self.cells[subject].workload

    def _list_settings(self, cell: Cell) -> tuple[str, ...]:
        return *SMALLER.get(cell.workload, ()), *self.settings, *cell.settings

    def _reject_idle(self, scenario: Scenario, *, has_pairs: bool) -> None:
        """Raise InvalidInput for an option, a setting or a forbidden hazard that no cell can use."""
        singles = [self._list_settings(cell) for cell in self.cells.values() if not cell.pair]
        if stated := {*list_stated(self.name, self.settings)} - {"workload", "release"}:
            reject_idle_settings(scenario, stated, [load(self.name, settings) for settings in singles])
        if has_pairs and len(singles) == len(self.cells):
            raise InvalidInput("--pairs", None, "expected a kind of fault that --pairs can combine with another")
        for hazard in self._how.forbids:
            if not any(hazard in self._select_forbidden(settings).forbids for settings in singles):
                problem = f"no workload and fault of this table has the hazard {hazard}: select others, or search your own files"
                raise InvalidInput("--forbid", None, problem)

    def _select_forbidden(self, settings: Sequence[str]) -> How:
        """Return how to explore a cell, which may lack some of the forbidden hazards."""
        if not self._how.forbids:
            return self._how
        own = {hazard.id for hazard in load(self.name, settings).model().observable}
        return replace(self._how, forbids=tuple([id_ for id_ in self._how.forbids if id_ in own]))


def _select_cells(settings: Sequence[str], *, has_pairs: bool) -> Iterator[Cell]:
    given = {key: value for key, _, value in [setting.partition("=") for setting in settings]}
    rows = [given["workload"]] if given.get("workload") else [*OVERVIEW]
    columns = [given["fault"]] if "fault" in given else [*FAULTS]
    pairs = []
    if has_pairs:
        kinds = faults.read_faults(",".join(columns))
        columns = [faults.NONE, *kinds]
        pairs = [pair for pair in combinations_with_replacement(kinds, 2) if pair[0] != faults.NODE]
    for workload in rows:
        for fault in columns:
            yield Cell(workload, fault)
        for pair in pairs:
            yield Cell(workload, ",".join(pair), pair)
