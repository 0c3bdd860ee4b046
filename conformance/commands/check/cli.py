"""`kubeproof check`: checks whether recorded traces, logs or client histories obey the specification.

This module has the options, which `kubeproof report` shares, and chooses how the paths are checked: one by one, merged as the
logs of one cluster, or on the workers of a ray cluster. check/ detects each format and runs its checker.
"""

from __future__ import annotations

import atexit
import gc
import sys
from collections.abc import Callable, Sequence
from contextlib import redirect_stdout
from functools import partial
from typing import TYPE_CHECKING, Any

import click

from kubeproof.conformance.catalogue import FORMAT_NAMES
from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.durations import Seconds
from kubeproof.conformance.cli.options import OneOf, add_engine_options, cluster_option, jobs_option, make_release_option
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.commands.job import CheckInput
from kubeproof.conformance.report.results import ResultFormatter, format_check_result
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.verdict import Result
from kubeproof.impl.release import Release

if TYPE_CHECKING:
    from kubeproof.conformance.commands.check.history_model import ChosenModel
    from kubeproof.conformance.workers.cluster import Cluster


_OPTIONS = (
    click.argument("paths", metavar="PATH...", nargs=-1, required=True),
    click.option(
        "--format", "format_", type=OneOf(lambda: FORMAT_NAMES), help="The format. By default it is recognised by content."
    ),
    click.option(
        "--spec",
        metavar="NAME|FILE.py[:NAME]",
        help="Check that some run of this specification explains the trace, which is in JSON Lines or ITF.",
    ),
    click.option("--merge", is_flag=True, help="Check the files of several servers as one trace."),
    click.option("--clock-skew", type=Seconds(), help="With --merge: how far clocks may differ."),
    click.option(
        "--rules", type=click.Choice(["raft", "etcd"]), help="Check a Run of Raft by the paper alone, or as strictly as etcd."
    ),
    click.option("--all", "all_violations", is_flag=True, help="List all violations instead of the first of each property."),
    click.option(
        "--model", metavar="NAME|FILE.py[:NAME]", help="The model of a client history, or in `report` of a counterexample."
    ),
    click.option(
        "--always", multiple=True, metavar="NAME=CEL", help="An invariant of the objects in Kubernetes' logs. Repeatable."
    ),
    click.option("--eventually", multiple=True, metavar="NAME=CEL", help="An invariant of their last state. Repeatable."),
    click.option(
        "--cache-lag",
        "cache_lag_s",
        type=Seconds(),
        help="How stale the caches of Kubernetes' controllers and scheduler may be. Default: 5s, and 1m after a disturbance.",
    ),
    click.option(
        "--scheduler-profile", "profiles", multiple=True, metavar="NAME", help="A further profile of kube-scheduler. Repeatable."
    ),
    click.option(
        "--custom-controller",
        "custom_controllers",
        multiple=True,
        metavar="NAME",
        help="Check this controller, kube-scheduler or `all` by the rules only, not against the reference. Repeatable.",
    ),
    jobs_option,
    make_release_option("that of the recording"),
    cluster_option,
    add_engine_options,
)


def add_check_options(command: Callable[..., int]) -> Callable[..., int]:
    """Add the paths and options that `check` and `report` share. The command passes them on to `check_paths`."""
    for option in reversed(_OPTIONS):
        command = option(command)
    return command


def _print_audit_policy(context: click.Context, _parameter: click.Parameter, is_given: bool) -> None:
    if is_given and not context.resilient_parsing:
        from kubeproof.conformance.systems.kubernetes.logs.policy import AUDIT_POLICY

        click.echo(AUDIT_POLICY, nl=False)
        context.exit()


@click.command(cls=Command, manual="checking-traces.md")
@click.option(
    "--audit-policy",
    is_flag=True,
    is_eager=True,
    expose_value=False,
    callback=_print_audit_policy,
    help="Print a policy for kube-apiserver's --audit-policy-file that logs what the checks need, and exit.",
)
@add_check_options
def check(**options: Any) -> int:
    """Check traces and logs against the specification.

    PATH is a file (compressed, too), a folder, or - for standard input. Formats are recognised by content: Runs of kubeproof,
    traces of any Raft library, recorded answers, client histories of Jepsen and etcd, logs of Kubernetes.

    \b
    Examples:
      kubeproof check *.ndjson
      kubectl logs etcd-0 | kubeproof check -
      kubeproof check audit.log snapshot.yaml
      kubeproof check --merge server-1.log server-2.log server-3.log
      kubeproof check trace.ndjson --spec commit.py
      kubectl get pods -A -w -o json | kubeproof check -
    """
    return check_paths(format_check_result, **options)


def check_paths(
    format_result: Callable[..., list[str]],
    paths: tuple[str, ...],
    format_: str | None,
    spec: str | None,
    merge: bool,
    clock_skew: float | None,
    rules: str | None,
    all_violations: bool,
    model: str | None,
    always: tuple[str, ...],
    eventually: tuple[str, ...],
    cache_lag_s: float | None,
    profiles: tuple[str, ...],
    custom_controllers: tuple[str, ...],
    jobs: int | None,
    release: Release | None,
    cluster: Cluster | None,
    report: Report,
    extend: Callable[[CheckInput], CheckInput] = lambda check: check,
) -> int:
    """Check each path, or all as one trace, print the results, and return the exit code. `extend` adds kinds of input."""
    from kubeproof.conformance.check import check_merged
    from kubeproof.conformance.check.grouping import group_paths
    from kubeproof.conformance.commands.check.history_model import open_history_model

    atexit.register(gc.freeze)  # otherwise Python traverses and frees the whole history before it exits
    lines = partial(format_result, all_violations=all_violations)
    if spec is not None:
        others: dict[str, object] = {
            "--rules": rules,
            "--model": model,
            "--always": always,
            "--eventually": eventually,
            "--release": release,
        }
        others |= {"--clock-skew": clock_skew, "--cache-lag": cache_lag_s, "--ray": cluster, "--all": all_violations or None}
        others |= {"--scheduler-profile": profiles, "--custom-controller": custom_controllers}
        if given := [option for option, value in others.items() if value not in (None, ())]:
            raise click.UsageError(f"expected no {given[0]} with --spec")
        return _check_against(spec, paths, format_, report, lines, merge=merge)
    if cluster is not None and (merge or "-" in paths):
        raise click.UsageError("expected files, and no --merge, with --ray: each file is checked by itself, on any machine")
    if merge and rules is not None:
        raise click.UsageError("expected no --merge with --rules: a Run has the events of all nodes in one file")
    if merge and release is not None:
        raise click.UsageError("expected no --merge with --release, which is for a file of recorded responses")
    if clock_skew is not None and not merge:
        raise click.UsageError("expected --merge with --clock-skew: the lines of one file are taken in their order")
    invariants = _parse_invariants(always, eventually) if always or eventually else ()
    options: dict[str, Any] = {"format_": format_, "all_violations": all_violations, "invariants": invariants, "rules": rules}
    assumed: dict[str, Any] = {
        "cache_lag_s": cache_lag_s,
        "scheduler_profiles": profiles,
        "custom_controllers": custom_controllers,
    }
    options |= assumed | {"release": release}
    jobs = jobs or available_processors()
    if merge or (cluster is None and rules is None and release is None and len(group_paths(paths)) == 1 < len(paths)):
        merged = partial(check_merged, paths, format_, invariants=invariants, clock_skew=clock_skew, jobs=jobs, **assumed)
        return report.check_all("check", [" ".join(paths)], lambda _, limits: merged(limits=limits), lines)
    if cluster is not None:
        judge = partial(_check_on_worker, model=model, **options)
        return report.check_all("check", paths, extend(judge), lines, cluster)
    with open_history_model(model) as chosen:
        judge = partial(_check, chosen=chosen, jobs=jobs, **options)
        return report.check_all("check", paths, extend(judge), lines)


def _check_against(
    spec: str, paths: Sequence[str], format_: str | None, report: Report, lines: ResultFormatter, *, merge: bool
) -> int:
    from kubeproof.conformance.check.specification import check_against

    runs = {" ".join(paths): paths} if merge else {path: [path] for path in paths}
    return report.check_all("check", [*runs], lambda subject, limits: check_against(spec, runs[subject], format_, limits), lines)


def _parse_invariants(always: Sequence[str], eventually: Sequence[str]) -> tuple[object, ...]:
    from kubeproof.conformance.systems.kubernetes.invariants import parse_invariant_options

    return parse_invariant_options(always, eventually)


def _check(path: str, limits: Limits, *, chosen: ChosenModel, **options: Any) -> Result:
    from kubeproof.conformance.check import check_file

    try:
        with redirect_stdout(sys.stderr):  # a model may print
            return check_file(path, limits=limits, model=chosen.model, **options)
    except Exception as error:
        raise chosen.explained(error) from error


def _check_on_worker(path: str, limits: Limits, *, model: str | None, **options: Any) -> Result:
    """Check a file in a process that has not imported the model yet."""
    from kubeproof.conformance.commands.check.history_model import open_history_model

    with open_history_model(model) as chosen:
        return _check(path, limits, chosen=chosen, **options)
