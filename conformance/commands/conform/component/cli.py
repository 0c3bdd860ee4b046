"""`kubeproof conform controller-manager` and `conform scheduler`.

They run the component against the reference's API server with injected faults, as `kubeproof operator` does. They differ only in
the component, so one function defines both.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

import click

from kubeproof.conformance.cli import manual
from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.completion import make_completer
from kubeproof.conformance.cli.options import add_acceptance_options, fill_options, forbid_option, print_listing
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.cli.table import print_text
from kubeproof.conformance.commands.conform.component.options import ComponentOptions
from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.operator.cli import add_campaign_options

if TYPE_CHECKING:
    from kubeproof.conformance.conform.components import Component

HELP = """Test an unmodified {title} with each crash, stale cache and change of leader.

A PLAN is a list of steps that a user might take, such as to create and then scale a Deployment. kubeproof repeats it with a
fault at each point. Give the name of a built-in plan (see --list), or a YAML file as for `kubeproof operator`. Without PLAN,
kubeproof runs a selection of the tests of all built-in plans, and then the corpus.

The corpus has generated cases whose outcomes were recorded on the real Kubernetes. To run only that, give `corpus` as the PLAN.
To repeat a case that has failed, give its .jsonl file.

COMMAND starts your {title}, and kubeproof appends the flags of kube-{name} that the tests need. Without COMMAND, it tests the
kube-{name} on the PATH.

\b
Examples:
  kubeproof conform {name}
  kubeproof conform {name} {plan} --only '^pause' -- ./my-fork --feature-gates=MyGate=true
  kubeproof conform {name} corpus -- ./my-fork
  kubeproof conform {name} --generate 300 --seed 1
"""


class _WithCommand(Command):
    """A command that separates the words after `--` from the plans, which click would join."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        end = args.index("--") if "--" in args else len(args)
        rest = super().parse_args(ctx, args[:end])
        ctx.params["command"] = tuple(args[end + 1 :])
        return rest


def make_command(name: str, example: str) -> click.Command:
    """Return the subcommand for a component. Its help names the plan `example`."""

    def list_plan_names() -> list[str]:
        entries = manual.read_entries(manual.PROPERTIES)
        return [entry.ids[0] for entry in entries if entry.kind == "plan" and entry.section == f"conform {name}"]

    @click.command(
        name,
        cls=_WithCommand,
        manual="conform-components.md",
        help=HELP.format(name=name, title=name.replace("-", " "), plan=example),
    )
    @click.argument(
        "plans", nargs=-1, metavar="[PLAN]... [-- COMMAND...]", shell_complete=make_completer(list_plan_names, or_files=True)
    )
    @click.option("--list", "is_listing", is_flag=True, help="List the plans that ship, with their files.")
    @click.option(
        "--scripts", is_flag=True, help="Run the scripts that test kubeproof's own components, by default without faults."
    )
    @forbid_option
    @click.option(
        "--custom-controller",
        "custom_controllers",
        multiple=True,
        metavar="NAME",
        help="This controller or kube-scheduler differs from the reference on purpose. Repeatable.",
    )
    @click.option("--no-flags", is_flag=True, help="Add no flags to COMMAND. It finds the cluster by $KUBECONFIG.")
    @click.option(
        "--generate", type=click.IntRange(1, 10**8), metavar="N", help="Run N random plans, and shorten each one that fails."
    )
    @click.option("--seed", type=int, metavar="S", help="With --generate: the seed of the plans. Default: 0.")
    @click.option(
        "--baseline", metavar="PROGRAM", help="With the corpus or --generate: fail only on what this program does not do too."
    )
    @click.option(
        "--family",
        "families",
        multiple=True,
        metavar="NAME",
        help="With `corpus` or --generate: run only this family. Repeatable.",
    )
    @add_acceptance_options
    @add_campaign_options
    def check(is_listing: bool, execution: Execution, report: Report, **values: Any) -> int:
        from kubeproof.conformance.commands.conform.component.job import make_jobs
        from kubeproof.conformance.conform.components import COMPONENTS
        from kubeproof.conformance.conform.scripts import list_scripts

        options = fill_options(ComponentOptions, values)
        if not is_listing:
            return report.run_all(*make_jobs(options, execution, name))
        if options.scripts:
            print_listing([{"plan": script} for script in list_scripts(COMPONENTS[name])], as_json=report.as_json)
        else:
            _list_plans(COMPONENTS[name], as_json=report.as_json)
        return 0

    return check


def _list_plans(component: Component, *, as_json: bool) -> None:
    for name, path in (component.find_plans() | component.find_further_plans()).items():
        title = path.read_text(encoding="utf-8").partition("\n")[0].removeprefix("# ")
        if as_json:
            click.echo(json.dumps({"plan": name, "description": title, "file": str(path)}))
        else:
            print_text([f"{name}: {title}", f"    {path}"])
