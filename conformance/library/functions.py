"""The main commands as Python functions: `kubeproof.check`, `explore`, `manifests`, `prove`, `simulate` and `schedule`.

They let a test or a notebook use kubeproof without a subprocess. Each calls the same engine as its command, and returns an
outcome (outcomes.py) instead of printing. Their signatures are public, and listed in docs/reference/python.md. Engines are
imported when they are needed, as on the command line.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import ExitStack
from typing import TYPE_CHECKING, Any

from kubeproof.conformance.library.arguments import (
    Names,
    Path,
    Paths,
    Setting,
    format_path,
    format_settings,
    list_names,
    locate_function,
    make_entry,
)
from kubeproof.conformance.library.outcomes import Checked, Examined, Explored, Outcomes, Placed, Proved, Simulated, make_outcome
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.releases import GivenRelease, read_release
from kubeproof.conformance.run.verdict import InvalidInput

if TYPE_CHECKING:
    from kubeproof.conformance.explore.system import Model


def check(
    *paths: Path,
    format_: str | None = None,
    spec: Path | None = None,
    rules: str | None = None,
    release: GivenRelease = None,
    clock_skew_s: float | None = None,
    cache_lag_s: float | None = None,
    scheduler_profiles: Names = (),
    custom_controllers: Names = (),
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
) -> Checked:
    """Check a recorded run: a file, compressed or not, or a folder. Several files are one recording of several servers.

    The format is recognised by content. What cannot be read is `invalid`, and the message names the line. `rules` is
    "raft" or "etcd", for a Run of Raft. `clock_skew_s` says how far the clocks in the facts of Raft nodes may differ.
    For logs of Kubernetes, `cache_lag_s` says how stale caches may be, and `scheduler_profiles` names those of kube-scheduler.
    The writes of `custom_controllers` are checked by the rules only, and not compared with the reference.
    With `spec`, which is the name of one that ships or FILE.py[:NAME], some run of that specification must explain the trace.
    """
    from kubeproof.conformance.check import check_file, check_merged

    names = [os.fspath(path) for path in paths]
    limits = Limits(time_limit_s, memory_limit_mb)
    if not names:
        raise TypeError("check() needs a path")
    assumed: dict[str, Any] = {
        "cache_lag_s": cache_lag_s,
        "scheduler_profiles": list_names(scheduler_profiles),
        "custom_controllers": list_names(custom_controllers),
    }
    if spec is not None:
        from kubeproof.conformance.check.specification import check_against

        if any(value not in (None, [], ()) for value in (rules, release, clock_skew_s, *assumed.values())):
            raise TypeError("check() takes only a format and limits with a spec")
        return make_outcome(Checked, check_against(os.fspath(spec), names, format_, limits))
    jobs = available_processors()
    if len(names) == 1 and clock_skew_s is None:
        assumed["release"] = None if release is None else read_release(release)
        return make_outcome(Checked, check_file(names[0], format_, limits, rules=rules, jobs=jobs, **assumed))
    if rules is not None or release is not None:
        raise TypeError("check() takes one path, and no clock_skew_s, with rules or a release")
    return make_outcome(Checked, check_merged(names, format_, limits, clock_skew=clock_skew_s, jobs=jobs, **assumed))


def explore(
    scenario: Path | Callable[..., Model],
    *files: Path,
    always: Mapping[str, str] | None = None,
    eventually: Mapping[str, str] | None = None,
    node: str | None = None,
    refines: Paths = (),
    forbid: Names = (),
    keep_steps: bool = False,
    release: GivenRelease = None,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
    **settings: Setting,
) -> Explored:
    """Visit every state of a small system.

    `scenario` is the name of one that ships, a YAML file, FILE.py[:NAME], or the function that makes the model. `settings` change
    sizes, bounds and options. `node` is another implementation of Raft, `refines` names specifications that every step must
    follow, or files with mappings. With `keep_steps`, the steps of a custom model are cached until a Python file in its folder
    changes. Raises InvalidInput for a scenario that cannot be explored. The hazards in `forbid` count as violations.

    The scenario `failover` also takes the `files` of a control plane and of workloads, and invariants in CEL by their names:
    those of every state (`always`), and of every converged one (`eventually`).
    """
    from kubeproof.conformance.commands.explore.inputs import UserInputs, explore_input
    from kubeproof.conformance.commands.explore.presenter import format_exploration
    from kubeproof.conformance.scenarios.explore import How, explore_scenario
    from kubeproof.conformance.scenarios.own_model import import_model

    name = locate_function(scenario) if callable(scenario) else os.fspath(scenario)
    how = How(
        available_processors(),
        keeps_steps=True,
        refines=tuple(list_names(refines)),
        node=node,
        keeps_own_steps=keep_steps,
        forbids=tuple(list_names(forbid)),
    )
    texts = format_settings(settings)
    if release is not None:
        texts.append(f"release={release}".lower())
    limits = Limits(time_limit_s, memory_limit_mb)
    invariants = [[f"{key}={expression}" for key, expression in (given or {}).items()] for given in (always, eventually)]
    inputs = UserInputs(list_names(files), *invariants)
    with ExitStack() as stack:
        if name.endswith(".py") or ".py:" in name:
            if any(inputs):
                raise InvalidInput(name, None, "expected files and invariants only with the scenario failover")
            own = stack.enter_context(import_model(name))
            result = explore_scenario(name, own.make_scenario(settings=texts), limits, how)
        else:
            result = explore_input(name, texts, inputs, limits, how)
    return make_outcome(Explored, result, format_exploration)


def manifests(
    *paths: Path,
    events: Names = (),
    deployed: Path | None = None,
    invariants: Mapping[str, str | Mapping[str, Any]] | None = None,
    accept: Mapping[str, str] | Iterable[Mapping[str, str]] = (),
    out: Path | None = None,
    suggestions: bool = True,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
    **settings: Any,
) -> Outcomes[Examined]:
    """Explore what events can do to the workloads in files and folders. There is a result for each event.

    `deployed` is the version from which they are rolled out. `invariants`, `accept` and `settings`, such as nodes=6, zones=3 or
    command="helm template .", are written as in kubeproof.toml, which is not read. Raises InvalidInput.
    """
    from kubeproof.conformance.commands.manifests.text import format_manifests_result
    from kubeproof.conformance.systems.kubernetes.invariants import read_invariants
    from kubeproof.conformance.systems.kubernetes.manifests.accepted import parse_configured
    from kubeproof.conformance.systems.kubernetes.manifests.checking import check_applications
    from kubeproof.conformance.systems.kubernetes.manifests.settings import Accept, Settings

    settings |= {"files": [os.fspath(each) for each in paths], "from": [] if deployed is None else [os.fspath(deployed)]}
    wanted = make_entry(Settings, "manifests", **settings, events=list_names(events))
    entries = [accept] if isinstance(accept, Mapping) else accept
    accepted = [parse_configured(make_entry(Accept, "manifests", **entry), "manifests()", None) for entry in entries]
    limits = Limits(time_limit_s, memory_limit_mb)
    folder = format_path(out)
    results = check_applications(
        wanted, limits, read_invariants(invariants, "manifests()", has_tables=True), accepted, out=folder, suggest=suggestions
    )
    return Outcomes(make_outcome(Examined, each, format_manifests_result) for each in results)


def prove(
    *specs: Path,
    only: str | None = None,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
) -> Outcomes[Proved]:
    """Prove the properties of specifications, for any number of members.

    Each is the name of one that ships, or FILE.py[:NAME]. Without names all that ship are proven. `only` names one property.
    """
    from kubeproof.conformance.proofs.custom import prove_all
    from kubeproof.conformance.proofs.prove import load_hints
    from kubeproof.conformance.proofs.work import ProofOptions
    from kubeproof.conformance.systems.kubernetes.rules.guarantees import find_ids
    from kubeproof.conformance.workers.processes import make_local_executor
    from kubeproof.models.catalogue import NAMES

    names = tuple(os.fspath(each) for each in specs) or NAMES
    how = ProofOptions(make_local_executor(available_processors()), load_hints(set(names) & set(NAMES)))
    results = prove_all(names, only, how, Limits(time_limit_s, memory_limit_mb), find_ids(only or ""))
    return Outcomes(make_outcome(Proved, each) for each in results)


def simulate(
    nodes: int = 3,
    *,
    seed: int = 1,
    events: int = 10_000,
    faults: Names = (),
    bugs: Names = (),
    liveness: bool = False,
    spec: Path | None = None,
    settings: Mapping[str, Any] | None = None,
    out: Path | None = None,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
) -> Simulated:
    """Simulate a cluster of Raft, checked while it runs. The same arguments give the same Run.

    `faults` are those of the environment, such as crash and partition; `bugs` documented ones to inject. With
    `liveness` all faults stop at the end, and the cluster must make progress. `out` is the file for the Run. Raises InvalidInput
    for unknown names.

    With `spec`, which is the name of one that ships or FILE.py[:NAME], the events are random steps of that specification.
    `settings` then has the size or the elements of sorts, and initial values.
    """
    from kubeproof.conformance.scenarios.scenario import resolve_switches
    from kubeproof.conformance.systems.raft.simulation import simulate as simulate_raft

    limits = Limits(time_limit_s, memory_limit_mb)
    target = format_path(out)
    if spec is not None:
        from kubeproof.conformance.check.specification import open_specification
        from kubeproof.conformance.validation.instances import make_header
        from kubeproof.conformance.validation.simulation import simulate_specification

        if faults or bugs or liveness:
            raise TypeError("simulate() takes no faults, bugs or liveness with spec")
        name = os.fspath(spec)
        with open_specification(name) as loaded:
            header = make_header(loaded, settings or {}, "settings")
            result = simulate_specification(name, loaded, header, seed=seed, steps_max=events, out=target, limits=limits)
        return make_outcome(Simulated, result)
    if settings:
        raise TypeError("simulate() takes settings only with spec")
    result = simulate_raft(
        "raft",
        nodes=nodes,
        seed=seed,
        events=events,
        faults=list_names(faults),
        bug=(*resolve_switches(list_names(bugs)),),
        liveness=liveness,
        out=target,
        limits=limits,
    )
    return make_outcome(Simulated, result)


def schedule(
    cluster: Path | Sequence[Path],
    pod: str,
    *,
    config: Path | None = None,
    release: GivenRelease = None,
    time_limit_s: float | None = None,
) -> Placed:
    """Predict where kube-scheduler places a pod, and why not elsewhere.

    `cluster` has files as `kubectl get nodes,pods -A -o json` prints them. `pod` is the file of a manifest, or NAMESPACE/NAME of
    a pending pod. `config` is a KubeSchedulerConfiguration. Raises InvalidInput for files that cannot be read.
    """
    from kubeproof.conformance.schedule.placement import place

    settings = format_path(config)
    return make_outcome(
        Placed,
        place(list_names(cluster), pod, settings, Limits(time_limit_s), None, release=read_release(release)),
    )
