"""The jobs of `kubeproof explore --node` that take long runs: without a scenario, or with `--walks`."""

from collections.abc import Sequence
from functools import partial

from kubeproof.conformance.commands.accepted import add_acceptance
from kubeproof.conformance.commands.explore.options import ExploreOptions
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.commands.options import DEFAULT_SEED, list_assignments, reject_option
from kubeproof.conformance.nodes.catalogue import query_abilities
from kubeproof.conformance.nodes.long_runs.campaign import Plan
from kubeproof.conformance.nodes.long_runs.features import ALL_DRAWN, EXEMPTIONS, MEMBERS_MAX
from kubeproof.conformance.nodes.long_runs.libraries import has_long_runs
from kubeproof.conformance.nodes.protocol import Option
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.scenarios.node_check import NodeCheck
from kubeproof.conformance.scenarios.scenario import OF_NODE, Scenario, list_stated, parse_node_option


def make_node_jobs(options: ExploreOptions, processors: int) -> list[Job]:
    """Return the one job that runs all that applies to a node, or with `--walks` only long runs. Raises InvalidInput."""
    assert options.node
    job = Job(options.kind, options.node, partial(_check_node, options, processors), is_local=True)
    return add_acceptance([job], options.accepted, updates=options.update_accepted)


def _check_node(options: ExploreOptions, processors: int, node: str, limits: Limits) -> Result:
    plan = Plan(node, _read_options(list_assignments(options.settings)), _get_seed(options), options.walks)
    return NodeCheck(plan, limits, processors, options.forbid).run()


def takes_long_runs(scenario: Scenario) -> bool:
    """Return whether long runs take the place of random walks through a scenario. Raises InvalidInput."""
    if scenario.system != "raft-nodes" or scenario.node is None:
        return False
    return scenario.size["members"] <= MEMBERS_MAX and has_long_runs(scenario.node)


def run_scenario(options: ExploreOptions, processors: int, name: str, scenario: Scenario, limits: Limits) -> Result:
    """Take long runs with the members of a scenario, and with the options that it sets. Its budgets do not limit them."""
    assert scenario.node
    scenario.model()  # It rejects the settings that nodes do not support.
    # What is 0 or false is drawn, unless the user has stated it.
    defaults = query_abilities(scenario.node).options
    named = list_stated(name, list_assignments(options.settings))
    settings: dict[str, Option] = {key: type(defaults[key])() for key in named if key in defaults}
    settings |= {key: value for key, value in (scenario.size | scenario.options).items() if value}
    given = {key: value for key, value in settings.items() if key in (*ALL_DRAWN, *EXEMPTIONS.values(), "learners", "spares")}
    given |= dict.fromkeys(scenario.bugs, True) | scenario.node_options
    plan = Plan(scenario.node, given, _get_seed(options), options.walks, scenario.size["members"])
    return NodeCheck(plan, limits, processors, options.forbid, scenario.leaves_out).run(name)


def _get_seed(options: ExploreOptions) -> int:
    return DEFAULT_SEED if options.seed is None else options.seed


def _read_options(settings: Sequence[str]) -> dict[str, Option]:
    for setting in settings:
        if not setting.startswith(OF_NODE):
            raise reject_option("--set", f"expected {OF_NODE}KEY=VALUE without a SCENARIO, got {setting}")
    return dict(map(parse_node_option, settings))
