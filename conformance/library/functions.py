"""The main commands as Python functions: `kubeproof.check`, `manifests`, `prove`, `simulate` and `schedule`.

They let a test or a notebook use kubeproof without a subprocess. Each runs the jobs of its command, and returns an
outcome (outcomes.py) instead of printing. Their signatures are public, and listed in docs/generated/python.md. Engines are
imported when they are needed, as on the command line.
"""

import os
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from kubeproof.conformance.commands.check.options import CheckOptions
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.commands.manifests.options import ManifestsOptions
from kubeproof.conformance.commands.prove.options import ProveOptions
from kubeproof.conformance.commands.schedule.options import ScheduleOptions
from kubeproof.conformance.commands.simulate.options import SimulateOptions
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.library.arguments import (
    Names,
    Path,
    format_path,
    list_names,
    open_execution,
    read_arguments,
    save_events,
)
from kubeproof.conformance.library.outcomes import (
    Checked,
    Examined,
    Outcomes,
    Placed,
    Proved,
    Simulated,
    make_ci_outcome,
    make_outcome,
    run_as_one,
)
from kubeproof.conformance.run.settings.releases import GivenRelease

STEPS_OF_SPECIFICATION = 10_000
"""`simulate` takes as many steps of a specification as of Raft, unlike the command."""
MERGED_UNASKED = "the files were read as parts of one run; if each is a run of its own, pass merge=False"


def check(
    *paths: Path | Iterable[Mapping[str, Any]],
    format_: str | None = None,
    spec: Path | None = None,
    forbid: Names = (),
    rules: str | None = None,
    release: GivenRelease = None,
    clock_skew_s: float | None = None,
    cache_lag_s: float | None = None,
    scheduler_profiles: Names = (),
    custom_controllers: Names = (),
    whole_cluster: bool = False,
    object_: str | None = None,
    namespace: str | None = None,
    merge: bool | None = None,
    model: Path | None = None,
    initial_value: str | float | None = None,
    all_: bool = False,
    always: Mapping[str, str] | None = None,
    eventually: Mapping[str, str] | None = None,
    jobs: int | None = None,
    ray: str | None = None,
    accepted: Path | None = None,
    update_accepted: bool = False,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
) -> Checked:
    """Check a recorded run: a file, compressed or not, or a folder. Several files are one recording of several servers.

    A list of dictionaries stands for a file with one of them in each line. That file is kept unless the trace holds.
    The format is recognised by content. What cannot be read is `invalid`, and the message names the line. `rules` is
    "raft" or "etcd", for a Run of Raft. `clock_skew_s` says how far the clocks in the facts of Raft nodes may differ.
    For logs of Kubernetes, `cache_lag_s` says how stale caches may be, and `scheduler_profiles` names those of kube-scheduler.
    The writes of `custom_controllers` are checked by the rules only, and not compared with the reference.
    `initial_value` is what each register of a client history holds at first: a number, or a text in EDN.
    With `whole_cluster`, the paths have the watches of a cluster, and all requests of its only client.
    With `object_`, such as "pod/web-0", no rule is checked, and `stories` says who created, changed and deleted that object.
    With `spec`, which is the name of one that ships or FILE.py[:NAME], some run of that specification must explain the trace.
    "all" stands for each that ships and that the trace can show. The hazards of a design in `forbid` fail.
    `always` and `eventually` have invariants in CEL by their names. With `merge=False`, files are checked as on the command
    line, and the worst outcome is returned.
    """
    from kubeproof.conformance.commands.check.job import make_jobs

    caveat = MERGED_UNASKED if merge is None and len(paths) > 1 and not (whole_cluster or object_) else ""
    if merge is None:
        merge = len(paths) > 1 or clock_skew_s is not None
    saved = {at: save_events(given) for at, given in enumerate(paths) if not isinstance(given, str | os.PathLike)}
    options = read_arguments(
        CheckOptions,
        "check",
        files=[os.fspath(given) if isinstance(given, str | os.PathLike) else saved[at] for at, given in enumerate(paths)],
        format=format_,
        spec=format_path(spec),
        forbid=list_names(forbid),
        merge=merge,
        rules=rules,
        model=format_path(model),
        initial_value=initial_value,
        always=dict(always or {}),
        eventually=dict(eventually or {}),
        release=release,
        clock_skew=clock_skew_s,
        cache_lag=cache_lag_s,
        all=all_,
        scheduler_profiles=list_names(scheduler_profiles),
        custom_controllers=list_names(custom_controllers),
        whole_cluster=whole_cluster,
        object=object_,
        namespace=namespace,
        accepted=format_path(accepted),
        update_accepted=update_accepted,
    )
    with open_execution(time_limit_s, memory_limit_mb, jobs, ray) as execution:
        outcome = run_as_one(Checked, [_add_caveat(job, caveat) for job in make_jobs(options, execution)], execution)
    if outcome:
        for path in saved.values():
            os.remove(path)
    return outcome


def _add_caveat(job: Job, caveat: str) -> Job:
    return job._replace(present=lambda result: replace(job.present(result), caveat=caveat))


def manifests(
    *paths: Path,
    events: Names = (),
    deployed: Path | None = None,
    invariants: Mapping[str, str | Mapping[str, Any]] | None = None,
    accept: Mapping[str, str] | Iterable[Mapping[str, str]] = (),
    out: Path | None = None,
    suggestions: bool = True,
    jobs: int | None = 1,
    ray: str | None = None,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
    **settings: Any,
) -> Outcomes[Examined]:
    """Explore what events can do to the workloads in files and folders. There is a result for each event.

    `deployed` is the version from which they are rolled out. `invariants`, `accept` and `settings`, such as nodes=6, zones=3 or
    command="helm template .", are written as in kubeproof.toml, which is not read. Raises InvalidInput.
    """
    from kubeproof.conformance.commands.manifests.job import check_manifests
    from kubeproof.conformance.manifests.reading.accepted import parse_configured
    from kubeproof.conformance.manifests.settings import Accept
    from kubeproof.conformance.systems.kubernetes.invariants import read_invariants

    settings |= {"files": [os.fspath(each) for each in paths], "from": [] if deployed is None else [os.fspath(deployed)]}
    options = read_arguments(ManifestsOptions, "manifests", **settings, events=list_names(events))
    entries = [accept] if isinstance(accept, Mapping) else accept
    accepted = [parse_configured(read_arguments(Accept, "manifests", **entry), "manifests()", None) for entry in entries]
    options.no_suggestions |= not suggestions
    parsed = read_invariants(invariants, "manifests()", has_tables=True)
    with open_execution(time_limit_s, memory_limit_mb, jobs, ray, out) as execution:
        results = check_manifests(options, execution, parsed, accepted, execution.limits())
    return Outcomes(make_outcome(Examined, present(result)) for result in results)


def prove(
    *specs: Path,
    only: str | None = None,
    mutants: bool = False,
    explain: bool = False,
    second_opinion: bool = False,
    update_hints: bool = False,
    release: str | None = None,
    forbid: Names = (),
    jobs: int | None = None,
    ray: str | None = None,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
) -> Outcomes[Proved]:
    """Prove the properties of specifications, for any number of members.

    Each is the name of one that ships, or FILE.py[:NAME]. Without names all that ship are proven. `only` names one property.
    With `mutants`, an outcome holds if its mutant has the expected verdict. The hazards of a design in `forbid` fail.
    """
    from kubeproof.conformance.commands.prove.job import prove_specifications
    from kubeproof.conformance.commands.prove.presenter import ProofPresenter

    options = ProveOptions(list_names(specs), only, mutants, explain, second_opinion, update_hints, release, list_names(forbid))
    with open_execution(time_limit_s, memory_limit_mb, jobs, ray) as execution:
        results = prove_specifications(options, execution, execution.limits())
        return Outcomes(make_ci_outcome(Proved, ProofPresenter(result, explain)) for result in results)


def simulate(
    nodes: int | None = None,
    *,
    seed: int = 1,
    events: int | None = None,
    faults: Names = (),
    bugs: Names = (),
    liveness: bool = False,
    spec: Path | None = None,
    settings: Mapping[str, Any] | None = None,
    out: Path | None = None,
    system: str | None = None,
    seeds: int = 1,
    masters: int | None = None,
    topology: str | None = None,
    workload: Names = (),
    release: GivenRelease = None,
    fenced: bool | None = None,
    jobs: int | None = None,
    ray: str | None = None,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
) -> Simulated:
    """Simulate a cluster of Raft, checked while it runs. The same arguments give the same Run.

    `faults` are those of the environment, such as crash and partition; `bugs` documented ones to inject. With
    `liveness` all faults stop at the end, and the cluster must make progress. `out` is the file for the Run. Raises InvalidInput
    for unknown names.

    With `spec`, which is the name of one that ships or FILE.py[:NAME], the events are random steps of that specification.
    `settings` then has the size or the elements of sorts, and initial values.
    `system` may also be "etcd" or "cluster". Of several `seeds`, the worst outcome is returned.
    """
    from kubeproof.conformance.commands.simulate.job import make_jobs

    if spec is None:
        system = system or "raft"
    else:
        nodes = None
        events = STEPS_OF_SPECIFICATION if events is None else events
    options = read_arguments(
        SimulateOptions,
        "simulate",
        system=system,
        spec=format_path(spec),
        seed=seed,
        seeds=seeds,
        masters=masters,
        nodes=nodes,
        topology=topology,
        events=events,
        faults=list_names(faults),
        workload=list_names(workload),
        bugs=list_names(bugs),
        set=settings or {},
        liveness=liveness,
        out=format_path(out),
        release=release,
        fenced=fenced,
    )
    with open_execution(time_limit_s, memory_limit_mb, jobs, ray) as execution:
        return run_as_one(Simulated, make_jobs(options, execution), execution)


def schedule(
    cluster: Path | Sequence[Path],
    pod: str,
    *,
    config: Path | None = None,
    release: GivenRelease = None,
    plugins: Path | None = None,
    without_bugs: bool = False,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
) -> Placed:
    """Predict where kube-scheduler places a pod, and why not elsewhere.

    `cluster` has files as `kubectl get nodes,pods -A -o json` prints them. `pod` is the file of a manifest, or NAMESPACE/NAME of
    a pending pod. `config` is a KubeSchedulerConfiguration. Raises InvalidInput for files that cannot be read.
    """
    from kubeproof.conformance.commands.schedule.job import make_jobs

    options = ScheduleOptions(list_names(cluster), pod, format_path(config), format_path(plugins), without_bugs, release)
    with open_execution(time_limit_s, memory_limit_mb) as execution:
        return run_as_one(Placed, make_jobs(options, execution), execution)
