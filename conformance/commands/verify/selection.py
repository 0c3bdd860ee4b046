"""Says which checks of checks.py run for some parts of the control plane, in the main job and in the full one.

The main job (`--quick`) runs each cheap family whole, since real bugs do not follow our tables: the seeds of Raft, the
interaction files, the monitored tests of etcd, the scripts without faults, the short scripts in which a process observes its own
writes late (`lags`), and the replays of real traces. Of the costly checks, it has those that serve one of these claims:

- The reference keeps each proven safety property: the checks that claims.tsv names.
- It survives a failure of each part, and a paused leader of each component: the scenarios that parts.py names.
- It survives a failover of a whole cluster: one seeded simulation, and the sweep that parts.py names.
- Each specification allows a real trace: the first one, and an edit of it that it must reject.
- Each design describes the reference and the real controller: its exploration, and all its logs.
"""

import fnmatch
from collections.abc import Collection, Iterator, Sequence
from functools import cache
from pathlib import Path

from kubeproof.conformance.commands.verify import checks
from kubeproof.conformance.commands.verify.claims import CLAIMS, get_subject, read_claims, select_rows
from kubeproof.conformance.commands.verify.components import list_designs
from kubeproof.conformance.commands.verify.membership import find_parts_of_scenario
from kubeproof.conformance.commands.verify.parts import PARTS, PAUSED_LEADERS, Part, find_part_of_recording
from kubeproof.conformance.commands.verify.simulations import FAILOVERS
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.scenarios.scenario import load


def read_selection(file: Path = CLAIMS, parts: Sequence[Part] = PARTS) -> frozenset[str]:
    """Return the names of the checks that `--quick` runs for some parts. Raises InvalidInput if one does not exist."""
    known = checks.list_all()
    rows = [row for row in read_claims(file) if row.check]
    for row in rows:
        if row.check not in known:
            raise InvalidInput(str(file), row.line, f"check: expected one that ships, got {row.check}")
    selected = {row.check for row in select_rows(rows, parts)}
    for part in parts:
        selected.update(_list_other_claims(part, known), _list_cheap_checks(part, known))
    # The exploration of a script starts with its run without faults, which therefore need not be repeated.
    explored = {get_subject(name) for name in selected if name.startswith("explore/scripted/")}
    return frozenset(selected - {f"{checks.FAULTLESS}/{scenario}" for scenario in explored})


def _list_other_claims(part: Part, known: Collection[str]) -> Iterator[str]:
    yield from checks.list_explorations([part.scenario, *(name for name, id_ in PAUSED_LEADERS.items() if id_ == part.id)])
    if "cluster" in part.simulations:
        yield f"simulate/cluster/{FAILOVERS}"
    yield from (name for name in known if name.removeprefix("validate/") in part.specifications)
    yield from (f"{family}/{name}" for name in list_designs([part]) for family in ("design", "validate"))


def _list_cheap_checks(part: Part, known: Collection[str]) -> Iterator[str]:
    if "raft" in part.simulations:
        yield from (
            name for name in known if name.startswith(("simulate/raft/", "interaction/", "explore/monitored/monitored-etcd-"))
        )
    yield from (name for name in known if _is_cheap_script(name) and part in find_parts_of_scenario(get_subject(name)))
    replays = [name for name in known if name.startswith("check/") and _find_part_of_replay(name) is part]
    if not all(fnmatch.filter(known, f"check/{pattern}") for pattern in part.recordings):
        raise InvalidInput(str(checks.REAL), None, f"the recordings of the part {part.id} are missing: install kubeproof again")
    yield from replays


def list_full_checks(part: Part) -> frozenset[str]:
    """Return the checks of the full job that are about a part. It explores with faults what `--quick` runs without them."""
    quick = read_selection(parts=[part])
    subjects = {*map(get_subject, quick)}
    explorations = {name: get_subject(name) for name in checks.list_explorations()}
    return frozenset(
        [
            *(name for name in quick if not name.startswith(checks.FAULTLESS)),
            *(name for name, subject in explorations.items() if subject in subjects or part in find_parts_of_scenario(subject)),
            *(name for name in checks.list_system_simulations() if name.split("/")[1] in part.simulations),
        ]
    )


@cache
def _is_cheap_script(name: str) -> bool:
    if name.startswith("explore/scripted/"):
        return bool(load(get_subject(name)).options.get("lags"))
    return name.startswith(checks.FAULTLESS)


@cache
def _find_part_of_replay(name: str) -> Part | None:
    return find_part_of_recording(name.replace("check", "traces/real", 1))
