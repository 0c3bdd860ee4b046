"""`kubeproof failover`: what each failure does to the user's own control plane (conformance/outages).

Programs get one result for each failure. People get one table for each cluster. --search and --interactive run the scenario
`failover` of `explore`, and the timers are checked by election_timers/. Those are imported only on use, so that this starts fast.
"""

from collections.abc import Collection, Mapping, Sequence
from contextlib import ExitStack
from typing import Any

import click
from msgspec import Struct, structs

from kubeproof.conformance.cli.interactive import interactive_option, list_given_options, reject_other_options
from kubeproof.conformance.cli.manual import Entry
from kubeproof.conformance.cli.options import (
    add_engine_options,
    fill_options,
    forbid_option,
    jobs_option,
    out_option,
    pairs_option,
    set_option,
)
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.cli.progress import show_preview
from kubeproof.conformance.cli.scenario_help import ExploringCommand
from kubeproof.conformance.cli.timers import add_timer_options
from kubeproof.conformance.commands.configured_folder import read_configured_release
from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.failover.job import (
    add_default_release,
    describe_cluster,
    has_only_workloads,
    make_outage_jobs,
    make_search_options,
    tabulate_or_search,
)
from kubeproof.conformance.commands.failover.options import DEFAULTS, FailoverOptions
from kubeproof.conformance.commands.failover.outages import tabulate_outages
from kubeproof.conformance.commands.options import split_settings
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.decision import report_gap
from kubeproof.conformance.run.results.details.failover import OUTAGE_HAZARDS, FailoverDetails
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.text.progress import is_progress_shown

_TIMERS = "--lease", "--renew", "--retry", "--clock-ratio", "--step-down", "--component", "--coordinated"
_OF_PAGE = "--search", "--set", "--release", "--always", "--eventually"
_OF_SEARCH = "--set", "--forbid", "--always", "--eventually", "--all", "--no-suggestions", "--out"
_OF_TABLE = "--seeds", "--describe"
_TRY_TIMERS = "`kubeproof failover {0} ...` checks timers alone"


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
        with formatter.section("Further options of the search"):
            formatter.write_dl(
                [row for row in self.describe_hidden(click.get_current_context()) if row[0].startswith(_OF_SEARCH)]
            )


@click.command(cls=_Failover, manual="failover.md")
@click.argument("files", nargs=-1, type=click.Path(allow_dash=True, readable=False), metavar="[FILE]...")
@pairs_option
@click.option(
    "--seeds",
    type=click.IntRange(0, 1000),
    default=DEFAULTS.seeds,
    show_default=True,
    metavar="N",
    help="Simulate each failure N times.",
)
@click.option("--release", metavar="VERSION", help="Your version of Kubernetes. Default: that of the files, or 1.36.")
@click.option("--describe", is_flag=True, help="Check nothing, but print the description that was read from your files.")
@click.option("--search", is_flag=True, help="Try each failure at every moment, and print what it can do to your workloads.")
@interactive_option
@set_option
@forbid_option
@click.option("--always", multiple=True, hidden=True, metavar="NAME=CEL", help="With --search: check this in every state.")
@click.option("--eventually", multiple=True, hidden=True, metavar="NAME=CEL", help="With --search: check this after convergence.")
@click.option(
    "--all",
    is_flag=True,
    hidden=True,
    help="With --search: print a table of the hazards of all built-in workloads. Add --pairs for two faults at a time.",
)
@click.option("--no-suggestions", is_flag=True, hidden=True, help="With --search: do not try fixes for the hazards.")
@out_option
@add_timer_options
@jobs_option
@add_engine_options
def failover(search: bool, interactive: bool, describe: bool, report: Report, **values: Any) -> int:
    """Explore failovers. Learn how long the API and your pods are down when a control-plane node, etcd or a zone fails, what
    a change of leader can do to your workloads, and whether your lease timers are safe.

    If FILE describes a control plane, you get a table with the length of the outage after each failure. `kubeproof init
    --examples` writes such a description. You can also give a dump of the cluster, or the files of kubeadm, Cluster API, k3s,
    RKE2, Talos, kube-vip, HAProxy, keepalived or etcdctl.

    With --search, or if the files contain only workloads, kubeproof tries each failure at every moment and reports the races
    that can harm these workloads, such as a pod that is created twice. Without a description it uses a default control plane.
    `--search --help` lists the settings.

    Without FILE, --lease, --renew and --retry check whether the timers of a leader election allow two leaders. You also learn
    how long a failover takes, and the longest outage of the API server that the leader survives. All clocks are assumed to run
    at the same rate, unless you allow for drift with --clock-ratio.

    Use these options for your own controller, too, because its --leader-elect flags are not read from a FILE. With client-go it
    has the times of kube-controller-manager, or those of kube-scheduler if it releases its Lease when it exits. This assumes
    that its requests for the Lease have a timeout, as theirs do.

    \b
    Examples:
      kubeproof failover examples/cluster.yaml
      kubectl get nodes,pods,deploy,sts,ds,pvc,pv,sc -A -o yaml | kubeproof failover - kubeadm.yaml
      kubeproof failover examples/chart.yaml
      kubeproof failover examples/chart.yaml --search --set fault=pause workload=creation
      kubeproof failover --interactive
      kubeproof failover --lease 15s --renew 10s --retry 2s
    """
    given = list_given_options()
    values["files"], values["settings"] = split_settings(values["files"], values["settings"])
    if values["files"] and set(values["forbid"]).issubset(OUTAGE_HAZARDS):  # The table has these hazards.
        given = [flag for flag in given if flag != "--forbid"]
    if not (search or interactive or describe) and any(flag in given for flag in _OF_SEARCH):
        search = has_only_workloads(values["files"], report.make_limits())
    if search or interactive:
        if interactive:
            reject_other_options(*_OF_PAGE)
        _reject(given, _OF_TABLE, "expected no {0} with --search; it belongs to the table of outages, `kubeproof failover FILE`")
        _reject(given, _TIMERS, f"expected no {{0}} with --search, which has no clock; {_TRY_TIMERS}")
        return _search(values, report, is_interactive=interactive)
    _reject(given, _OF_SEARCH, "expected --search with {0}, since only `kubeproof failover FILE --search` takes it")
    if values["files"]:
        _reject(
            given, _TIMERS, f"expected no FILE with {{0}}: a description has the timers among its `flags`, or else {_TRY_TIMERS}"
        )
        options = _select_options(FailoverOptions, values)
        return _describe(options, report) if describe else _print_outages(options, report.make_execution(values["jobs"]), report)
    _reject(given, (*_OF_TABLE, "--pairs", "--release"), "expected a FILE with {}")
    if not any(flag in given for flag in _TIMERS):
        raise click.UsageError("expected a FILE (`kubeproof init --examples` writes one), or --search, --interactive or --lease")
    return _check_timers(values, report)


def _reject(given: Sequence[str], flags: Collection[str], problem: str) -> None:
    for flag in given:
        if flag in flags:
            raise click.UsageError(problem.format(flag))


def _select_options[OptionsT: Struct](type_: type[OptionsT], values: Mapping[str, Any]) -> OptionsT:
    return fill_options(type_, {name: value for name, value in values.items() if name in type_.__struct_fields__})


def _search(values: Mapping[str, Any], report: Report, *, is_interactive: bool) -> int:
    """Run the search, or serve its page."""
    from kubeproof.conformance.commands.explore.cli import run_exploration

    given = _select_options(FailoverOptions, values)
    options = structs.replace(make_search_options(given), all=values["all"], pairs=given.pairs)
    if options.all:  # Its table has a column for each fault anyway.
        options.settings = given.settings
    execution = report.make_execution(values["jobs"], out=values["out"])
    return run_exploration(options, execution, report, is_interactive=is_interactive)


def _check_timers(values: Mapping[str, Any], report: Report) -> int:
    """Check the timers of a leader election."""
    from kubeproof.conformance.commands.election_timers.job import make_jobs
    from kubeproof.conformance.commands.election_timers.options import TimingOptions

    return report.run_all(*make_jobs(_select_options(TimingOptions, values), report.make_execution()))


def _print_outages(options: FailoverOptions, execution: Execution, report: Report) -> int:
    previews = ExitStack()

    def show_bounds(rows: list[FailoverDetails]) -> None:
        previews.enter_context(show_preview("The longest possible outages; typical times follow.", tabulate_outages(rows)))

    def check(paths: Sequence[str], limits: Limits) -> list[Result]:
        own = add_default_release(options, options.release or read_configured_release(paths), paths, limits)
        with previews:
            return tabulate_or_search(own, execution, paths, limits, show_bounds if shows_bounds else None)

    shows_bounds = options.seeds and is_progress_shown()
    return report.end(report.take(job.run(report.make_limits())) for job in make_outage_jobs(options, check))


def _describe(options: FailoverOptions, report: Report) -> int:
    if report.as_json or report.files:
        raise click.UsageError("--describe prints YAML and checks nothing: omit --json, --junit, --sarif and --report")
    release = options.release or read_configured_release(options.files)
    options = add_default_release(options, release, options.files, report.make_limits())
    try:
        click.echo("\n".join(describe_cluster(options, report.make_limits())))
    except LimitReached as limit:
        return report.end([report.take(report_gap(" ".join(options.files), "failover", limit.make_gap()))])
    return 0
