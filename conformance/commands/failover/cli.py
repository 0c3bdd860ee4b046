"""`kubeproof failover`: what each failure does to the user's own control plane (conformance/failover).

Programs get one result for each failure. People get one table for each cluster. --search and --interactive are other spellings
of `explore failover`, and the timers of `failover-time`. Those commands are imported only on use, so that this one starts fast.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from contextlib import ExitStack
from typing import Any

import click
from msgspec import structs

from kubeproof.conformance.cli.interactive import interactive_option, list_given_options, reject_other_options
from kubeproof.conformance.cli.manual import Entry
from kubeproof.conformance.cli.options import (
    OptionsT,
    add_engine_options,
    add_pairs_option,
    fill_options,
    forbid_option,
    jobs_option,
    out_option,
    set_option,
)
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.cli.progress import show_preview
from kubeproof.conformance.cli.scenario_help import ExploringCommand
from kubeproof.conformance.cli.timers import make_timer_options
from kubeproof.conformance.commands.failover.job import describe_cluster, list_clusters
from kubeproof.conformance.commands.failover.options import DEFAULTS, FailoverOptions
from kubeproof.conformance.commands.failover.outages import tabulate_outages
from kubeproof.conformance.commands.job import split_job
from kubeproof.conformance.commands.options import list_assignments
from kubeproof.conformance.report.presenter import AnyPresenter
from kubeproof.conformance.run.decision import report_gap
from kubeproof.conformance.run.details.failover import FailoverDetails
from kubeproof.conformance.run.limits import LimitReached
from kubeproof.conformance.run.progress import is_progress_shown
from kubeproof.conformance.run.releases import read_release

_TIMERS = "--lease", "--renew", "--retry", "--clock-ratio", "--step-down", "--component", "--coordinated"
_OF_PAGE = "--search", "--set", "--release", "--always", "--eventually"
_OF_SEARCH = "--set", "--forbid", "--always", "--eventually", "--all", "--no-suggestions", "--out"
_OF_TABLE = "--seeds", "--describe"


class _Failover(ExploringCommand):
    """With --search or --interactive, its help also lists the settings, faults and workloads."""

    def list_scenarios(self, arguments: Sequence[str]) -> Sequence[str]:
        return ["failover"] if "--search" in arguments or "--interactive" in arguments else []

    def introduce(self, _scenario: Entry, /, formatter: click.HelpFormatter) -> None:
        with formatter.section("The search"):
            formatter.write_text(
                "It runs your workloads, or else a ReplicaSet, on a model of a small cluster, and tries each kind of fault below "
                "at every moment. It checks what Kubernetes guarantees, such as that a pod is bound once. It also lists the "
                "hazards that it reaches: bad states that Kubernetes allows, such as two active leaders. A hazard fails the "
                "check only if you --forbid it."
            )


@click.command(cls=_Failover, manual="failover.md")
@click.argument("files", nargs=-1, type=click.Path(allow_dash=True, readable=False), metavar="[FILE]...")
@add_pairs_option
@click.option(
    "--seeds",
    type=click.IntRange(0, 1000),
    default=DEFAULTS.seeds,
    show_default=True,
    metavar="N",
    help="Simulate each failure N times.",
)
@click.option("--release", metavar="VERSION", help="Your version of Kubernetes. Default: that of the files, or 1.36.")
@click.option("--describe", is_flag=True, help="Only print what was understood, and from where, as a file for this command.")
@click.option("--search", is_flag=True, help="Try each kind of fault at every moment, and print what it does to workloads.")
@interactive_option
@set_option
@forbid_option
@click.option("--always", multiple=True, hidden=True, metavar="NAME=CEL", help="With --search: an invariant of every state.")
@click.option("--eventually", multiple=True, hidden=True, metavar="NAME=CEL", help="The same for every converged state.")
@click.option("--all", is_flag=True, hidden=True, help="With --search: a table of the hazards of all built-in workloads.")
@click.option("--no-suggestions", is_flag=True, hidden=True, help="With --search: do not try fixes for the hazards.")
@out_option
@make_timer_options(hides_rare=True)
@jobs_option
@add_engine_options
def failover(search: bool, interactive: bool, describe: bool, report: Report, **values: Any) -> int:
    """What each failure does to your control plane, and for how long.

    FILE describes its zones, etcd, endpoint, workloads and limits; `kubeproof init --examples` writes one. Or give a dump of the
    cluster, and the files of kubeadm, Cluster API, k3s, RKE2, Talos, kube-vip, HAProxy, keepalived or etcdctl.

    --search and --interactive also take your manifests, or no file; `--search --help` lists their settings. Without a file,
    --lease, --renew and --retry check whether the timers of a leader election allow two leaders.

    \b
    Examples:
      kubeproof failover examples/cluster.yaml
      kubectl get nodes,pods,deploy,sts,ds,pvc,pv,sc -A -o yaml | kubeproof failover - kubeadm.yaml
      kubeproof failover examples/cluster.yaml --search
      kubeproof failover --interactive
      kubeproof failover --lease 15s --renew 10s --retry 2s
    """
    given = list_given_options()
    if search or interactive:
        if interactive:
            reject_other_options(*_OF_PAGE)
        _reject(given, (*_OF_TABLE, *_TIMERS), "expected no {} with --search")
        return _search(values, report, is_interactive=interactive)
    _reject(given, _OF_SEARCH, "expected --search with {}")
    if values["files"]:
        _reject(given, _TIMERS, "expected no FILE with {}; in a description, the timers are among the `flags`")
        options = _select_options(FailoverOptions, values)
        return _describe(options, report) if describe else _print_outages(options, report)
    _reject(given, (*_OF_TABLE, "--pairs", "--faults", "--release"), "expected a FILE with {}")
    if not any(flag in given for flag in _TIMERS):
        raise click.UsageError("expected a FILE (`kubeproof init --examples` writes one), or --search, --interactive or --lease")
    return _check_timers(values, report)


def _reject(given: Sequence[str], flags: Collection[str], problem: str) -> None:
    for flag in given:
        if flag in flags:
            raise click.UsageError(problem.format(flag))


def _select_options(type_: type[OptionsT], values: Mapping[str, Any]) -> OptionsT:
    return fill_options(type_, {name: value for name, value in values.items() if name in type_.__struct_fields__})


def _search(values: Mapping[str, Any], report: Report, *, is_interactive: bool) -> int:
    """Run `explore failover`, by default with all kinds of fault."""
    from kubeproof.conformance.commands.explore.cli import run_exploration, take_settings
    from kubeproof.conformance.commands.explore.inputs import FAILOVER, allow_all_faults
    from kubeproof.conformance.commands.explore.options import ExploreOptions

    release = None if values["release"] is None else read_release(values["release"], "--release")
    options = take_settings(_select_options(ExploreOptions, {**values, "scenarios": values["files"], "release": release}))
    settings = options.settings if options.all else allow_all_faults(list_assignments(options.settings))
    options = structs.replace(options, scenarios=[FAILOVER], files=options.scenarios, settings=settings)
    execution = report.make_execution(values["jobs"], out=values["out"])
    return run_exploration(options, execution, report, is_interactive=is_interactive)


def _check_timers(values: Mapping[str, Any], report: Report) -> int:
    """Run `failover-time`."""
    from kubeproof.conformance.commands.failover_time.job import make_jobs
    from kubeproof.conformance.commands.failover_time.options import TimingOptions

    return report.run_all(*make_jobs(_select_options(TimingOptions, values), report.make_execution()))


def _print_outages(options: FailoverOptions, report: Report) -> int:
    previews = ExitStack()

    def show_bounds(rows: list[FailoverDetails]) -> None:
        previews.enter_context(show_preview("The longest possible outages; typical times follow.", tabulate_outages(rows)))

    presenters: list[AnyPresenter] = []
    for subject, check in list_clusters(options, show_bounds if options.seeds and is_progress_shown() else None):
        limits = report.make_limits()
        with previews:
            own = [job.run(limits) for job in split_job(options.kind, subject, check)]
        presenters += map(report.take, own)
    return report.end(presenters)


def _describe(options: FailoverOptions, report: Report) -> int:
    if report.as_json or report.files:
        raise click.UsageError("--describe prints YAML and checks nothing: omit --json, --junit, --sarif and --report")
    try:
        click.echo("\n".join(describe_cluster(options, report.make_limits())))
    except LimitReached as limit:
        return report.end([report.take(report_gap(" ".join(options.files), "failover", limit.make_gap()))])
    return 0
