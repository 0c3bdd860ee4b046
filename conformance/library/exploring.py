"""`kubeproof.explore` and `explore_all`: the command `kubeproof explore` as Python functions."""

from __future__ import annotations

import os
from annotationlib import Format
from collections.abc import Callable, Mapping
from inspect import signature
from typing import TYPE_CHECKING, Literal

from kubeproof.conformance.commands.explore.job import is_python, make_jobs
from kubeproof.conformance.commands.explore.options import ExploreOptions
from kubeproof.conformance.library.arguments import (
    Names,
    Path,
    Paths,
    Setting,
    format_path,
    list_names,
    locate_function,
    open_execution,
    read_arguments,
)
from kubeproof.conformance.library.outcomes import Explored, Outcomes, run_as_one, run_jobs
from kubeproof.conformance.run.settings.releases import GivenRelease

if TYPE_CHECKING:
    from kubeproof.conformance.explore.system import Model


def explore(
    scenario: Path | Callable[..., Model] | None = None,
    *files: Path,
    always: Mapping[str, str] | None = None,
    eventually: Mapping[str, str] | None = None,
    node: str | None = None,
    refines: Paths = (),
    forbid: Names = (),
    samples: Path | None = None,
    keep_steps: bool = False,
    suggestions: bool = True,
    release: GivenRelease = None,
    exact: bool | None = None,
    checkpoint: Path | None = None,
    walks: int | None = None,
    seed: int | None = None,
    accepted: Path | None = None,
    update_accepted: bool | None = None,
    jobs: int | None = None,
    ray: str | None = None,
    out: Path | None = None,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
    **settings: Setting,
) -> Explored:
    """Visit every state of a small system.

    `scenario` is the name of one that ships, a YAML file, FILE.py[:NAME], or the function that makes the model. `settings` change
    sizes, bounds and options. `node` is another implementation of Raft, `refines` names specifications that every step must
    follow, or files with mappings. With `keep_steps`, the steps of a custom model are cached until a Python file in its folder
    changes. Raises InvalidInput for a scenario that cannot be explored. The hazards in `forbid` count as violations.
    Without a scenario, the `node` gets all scenarios that apply to it, and then long runs.
    If the file has a design, the reference's controller is checked against it, starting with the objects in `samples`.

    The scenario `failover` also takes the `files` of a control plane and of workloads, and invariants in CEL by their names:
    those of every state (`always`), and of every converged one (`eventually`). It has only the kinds of fault that the setting
    `fault` names, whereas `failover(search=True)` tries all. Without `suggestions`, no fix for a hazard is tried.
    `samples` and the arguments from `exact` to `out` are options of the command, unless a custom model has such a parameter.
    """
    name = locate_function(scenario) if callable(scenario) else os.fspath(scenario or "")
    is_model = is_python(name)
    shared = {"exact": exact, "checkpoint": checkpoint, "walks": walks, "seed": seed, "jobs": jobs, "ray": ray, "out": out}
    of_files = {"samples": samples, "accepted": accepted, "update_accepted": update_accepted}
    of_model = _select_parameters(name, {**shared, **of_files}) if is_model else {}

    def keep[Value](key: str, value: Value) -> Value | None:
        return None if key in of_model else value

    options = read_arguments(
        ExploreOptions,
        "explore",
        scenarios=[] if is_model or scenario is None else [name],
        models=[name] if is_model else [],
        files=list_names(files),
        set=settings | of_model,
        release=release,
        exact=bool(keep("exact", exact)),
        checkpoint=format_path(keep("checkpoint", checkpoint)),
        refines=list_names(refines),
        forbid=list_names(forbid),
        always=dict(always or {}),
        eventually=dict(eventually or {}),
        node=node,
        samples=format_path(keep("samples", samples)),
        keep_steps=keep_steps,
        no_suggestions=not suggestions,
        walks=keep("walks", walks),
        seed=keep("seed", seed),
        accepted=format_path(keep("accepted", accepted)),
        update_accepted=bool(keep("update_accepted", update_accepted)),
    )
    with open_execution(time_limit_s, memory_limit_mb, keep("jobs", jobs), keep("ray", ray), keep("out", out)) as execution:
        return run_as_one(Explored, make_jobs(options, execution), execution)


def explore_all(
    scenario: Path | None = None,
    *,
    group: Literal["quick", "full", "bugs"] | None = None,
    pairs: bool = False,
    forbid: Names = (),
    exact: bool = False,
    release: GivenRelease = None,
    jobs: int | None = None,
    ray: str | None = None,
    out: Path | None = None,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
    **settings: Setting,
) -> Outcomes[Explored]:
    """Explore a failover with each workload and fault, as `--all` does, or else each scenario of a `group`.

    The limits are for each exploration. Raises InvalidInput.
    """
    options = read_arguments(
        ExploreOptions,
        "explore_all",
        scenarios=list_names(scenario or ()),
        group=group,
        all=group is None,
        pairs=pairs,
        forbid=list_names(forbid),
        exact=exact,
        release=release,
        set=settings,
    )
    with open_execution(time_limit_s, memory_limit_mb, jobs, ray, out) as execution:
        return run_jobs(Explored, make_jobs(options, execution), execution)


def _select_parameters(model: str, arguments: Mapping[str, object]) -> dict[str, object]:
    """Return those of the given arguments that the function of a custom model takes itself."""
    from kubeproof.conformance.scenarios.own_model import OwnModel, import_model

    given = {name: value for name, value in arguments.items() if value is not None}
    if not given:
        return {}
    with import_model(model) as own:
        parameters = signature(own.build, annotation_format=Format.FORWARDREF).parameters if isinstance(own, OwnModel) else {}
    return {name: value for name, value in given.items() if name in parameters}
