"""Says which checks of checks.py run for some parts of the control plane, in the main job and in the full one.

The main job (`--quick`) has a check only if it serves one of these claims:

- The reference keeps each proven safety property: the checks that claims.tsv names.
- It survives a failure of each part, and a paused leader of each component: the scenarios that parts.py names.
- It survives a failover of a whole cluster: one seeded simulation, and the sweep that parts.py names.
- It agrees with real traces: the recordings that parts.py names.
- Each specification allows a real trace: the first one, and an edit of it that it must reject.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from pathlib import Path

from kubeproof.conformance.commands.verify import checks
from kubeproof.conformance.commands.verify.claims import CLAIMS, get_subject, read_claims, select_rows
from kubeproof.conformance.commands.verify.parts import PARTS, PAUSED_LEADERS, Part, find_part_of_recording
from kubeproof.conformance.commands.verify.simulations import FAILOVERS
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.scenarios.scenario import load


def read_selection(file: Path = CLAIMS, parts: Sequence[Part] = PARTS) -> frozenset[str]:
    """Return the names of the checks that `--quick` runs for some parts. Raises InvalidInput if one does not exist."""
    known = checks.list_all()
    rows = [row for row in read_claims(file) if row.check]
    for row in rows:
        if row.check not in known:
            raise InvalidInput(str(file), row.line, f"check: expected one that ships, got {row.check}")
    others = [name for part in parts for name in _list_other_claims(part, known)]
    return frozenset([*(row.check for row in select_rows(rows, parts)), *others])


def _list_other_claims(part: Part, known: Collection[str]) -> Iterator[str]:
    yield from checks.list_explorations([part.scenario, *(name for name, id_ in PAUSED_LEADERS.items() if id_ == part.id)])
    if "cluster" in part.simulations:
        yield f"simulate/cluster/{FAILOVERS}"
    replays = {name.partition(".")[0]: name for name in known}
    for recording in part.replayed:
        if f"check/{recording}" not in replays:
            raise InvalidInput(str(checks.REAL), None, f"the recording {recording} is missing: install kubeproof again")
        yield replays[f"check/{recording}"]
    yield from (name for name in known if name.removeprefix("validate/") in part.specifications)


def list_full_checks(part: Part) -> frozenset[str]:
    """Return the checks of the full job that are about a part. It explores with faults what `--quick` runs without them."""
    quick = {name.rpartition("/")[2] for name in read_selection(parts=[part])}
    explorations = {name: get_subject(name) for name in checks.list_explorations()}
    simulations = checks.list_raft_simulations() | checks.list_system_simulations()
    return frozenset(
        [
            *(name for name, subject in explorations.items() if subject in quick or _refines(subject, part)),
            *(name for name in simulations if name.split("/")[1] in part.simulations or name.rpartition("/")[2] in quick),
            *(name for name in checks.list_replays() if find_part_of_recording(name.replace("check", "traces/real", 1)) is part),
            *(name for name in checks.list_validations(is_quick=False) if get_subject(name) in part.specifications),
            *(checks.list_interactions() if "raft" in part.specifications else ()),
        ]
    )


def _refines(scenario: str, part: Part) -> bool:
    return any(name in part.specifications for name in load(scenario).refines)
