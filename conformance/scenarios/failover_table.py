"""`kubeproof explore failover --all`: the table of what each failure of the control plane can do to each kind of workload.

Rows are workloads and columns are faults. Each cell is a separate exploration of the failover model
(systems/kubernetes/model/failover), whose result lists the *hazards* that it reaches: harmful situations that Kubernetes does
not rule out. This module selects the cells and explores one at a time; the command line prints them.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from kubeproof.conformance.run.collector import exempt_from_collector
from kubeproof.conformance.run.details.exploration import ExplorationDetails
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.names import explain_unknown_value
from kubeproof.conformance.run.releases import read_release
from kubeproof.conformance.run.verdict import InvalidInput, Result
from kubeproof.conformance.scenarios.explore import How, explore
from kubeproof.conformance.scenarios.scenario import load
from kubeproof.conformance.systems.kubernetes.model.failover import faults
from kubeproof.conformance.systems.kubernetes.model.failover.properties import HAZARDS
from kubeproof.conformance.systems.kubernetes.model.failover.sharing import Sharing
from kubeproof.conformance.systems.kubernetes.model.failover.workloads import WORKLOADS
from kubeproof.conformance.systems.kubernetes.rules.guarantees import translate_id

FAULTS = (faults.NONE, *[fault for fault in faults.NAMES if fault != faults.NONE])
"""The columns. The first one tells which hazards need no fault at all."""
SMALLER = {"cronjob": ("deletions=0",)}
"""Settings that keep a row fast, unless the user overrides them. The row of Jobs covers the deletion of a Job's pod."""


class Cell(NamedTuple):
    """A workload under a fault."""

    workload: str
    fault: str

    @property
    def settings(self) -> tuple[str, str]:
        """The arguments of `--set` that select it."""
        return f"workload={self.workload}", f"fault={self.fault}"


class Table:
    """The explorations of a scenario. A `workload` or a `fault` among the settings selects a single row or column.

    The hazards that `how` forbids are violations in the cells that have them. Raises InvalidInput.
    """

    def __init__(self, name: str, settings: Sequence[str], how: How) -> None:
        scenario = load(name, settings)
        if scenario.system != "failover":
            raise InvalidInput("--all", None, f"expected a scenario of the system failover, got one of {scenario.system}")
        if scenario.forbid:
            raise InvalidInput("--all", None, f"expected --forbid instead of `forbid` in {name}, as cells have different hazards")
        forbids = tuple([translate_id(id_, HAZARDS) for id_ in how.forbids])
        for hazard in forbids:
            if hazard not in HAZARDS:
                raise InvalidInput("--forbid", None, explain_unknown_value(hazard, HAZARDS))
        self.name = name
        self.release = read_release(scenario.release)
        self.settings = settings
        self._how = replace(how, forbids=forbids, skips_covered=True)
        self._sharing = Sharing()
        self.cells = {" ".join((name, *cell.settings)): cell for cell in _select_cells(settings)}
        """The cells by the subjects of their results."""

    def explore_cell(self, subject: str, limits: Limits) -> Result:
        """Explore one cell. Its result has the `workload` and the `fault`."""
        cell = self.cells[subject]
        settings = (*SMALLER.get(cell.workload, ()), *self.settings, *cell.settings)
        with self._sharing.activate(), exempt_from_collector():
            result = explore(self.name, settings, limits, self._select_forbidden(settings))
        details = ExplorationDetails(workload=cell.workload, fault=cell.fault) | result.details
        return replace(result, subject=subject, details=details)

    def _select_forbidden(self, settings: Sequence[str]) -> How:
        """Return how to explore a cell, which may lack some of the forbidden hazards."""
        if not self._how.forbids:
            return self._how
        own = {hazard.id for hazard in load(self.name, settings).model().observable}
        return replace(self._how, forbids=tuple([id_ for id_ in self._how.forbids if id_ in own]))


def _select_cells(settings: Sequence[str]) -> Iterator[Cell]:
    given = {key: value for key, _, value in [setting.partition("=") for setting in settings]}
    rows = [given["workload"]] if given.get("workload") else [*WORKLOADS]
    columns = [given["fault"]] if "fault" in given else [*FAULTS]
    for workload in rows:
        for fault in columns:
            yield Cell(workload, fault)
