"""`kubeproof explore --node` without a scenario: all exhaustive scenarios that apply, then long runs, and one result for both.

`--walks` takes only the long runs. Failures with one cause are one problem, which is shrunk and saved. A known bug of the
library is a hazard, and fails nothing.
"""

import shlex
import time
from collections.abc import Collection
from dataclasses import dataclass, field
from functools import partial

from kubeproof.conformance.nodes.catalogue import NAMES, find_command, is_checkout, query_abilities
from kubeproof.conformance.nodes.long_runs.campaign import Example, Plan, Tally, take_runs
from kubeproof.conformance.nodes.long_runs.features import EXEMPTIONS
from kubeproof.conformance.nodes.long_runs.hazards import HAZARDS, Hazard, find_hazard
from kubeproof.conformance.nodes.long_runs.libraries import NEEDS, has_long_runs, open_library
from kubeproof.conformance.nodes.long_runs.members import LONG_RUN
from kubeproof.conformance.nodes.long_runs.properties import SENTENCES, Failure
from kubeproof.conformance.nodes.long_runs.run import repeat_run
from kubeproof.conformance.nodes.long_runs.saving import Saved, write_long_run
from kubeproof.conformance.nodes.long_runs.shrinking import Shrinker
from kubeproof.conformance.nodes.long_runs.story import describe_start, tell_story
from kubeproof.conformance.nodes.options import validate_node_options
from kubeproof.conformance.run.disk.files import write_atomically
from kubeproof.conformance.run.disk.outputs import make_evidence_folder
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.details.node import NodeDetails, NodeProblem
from kubeproof.conformance.run.results.findings import ALL_RELEASES, Excuse, Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind, Limit
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.settings.acceptance import get_accepted_keys, make_key, omit_accepted, read_property
from kubeproof.conformance.run.settings.names import require_known
from kubeproof.conformance.run.text.progress import show_progress
from kubeproof.conformance.scenarios.node_searches import search_scenarios
from kubeproof.conformance.workers.interruptions import INTERRUPTIONS, make_gap
from kubeproof.conformance.workers.processes import map_in_order

KIND = "exploration"
SHRINKING_STEPS = 400_000
"""All new problems share this budget."""
PROBLEM_STEPS_MAX = 100_000
HAZARD_STEPS_MAX = 10_000


@dataclass
class NodeCheck:
    """The check of one node. The hazards in `forbids` are violations, and the properties and keys in `leaves_out` are ignored."""

    plan: Plan
    limits: Limits
    processors: int
    forbids: Collection[str] = ()
    leaves_out: Collection[str] = ()
    _account: Account = field(default_factory=Account)

    def run(self, scenario: str | None = None) -> Result:
        """Return the result. Long runs cannot show that a `scenario` holds. Raises InvalidInput."""
        started = time.perf_counter()
        name = self.plan.node
        # A checkout is built once, since its owner may edit it during the check.
        plan = self.plan._replace(node=find_command(name) or name) if is_checkout(name) else self.plan
        account = self._account
        details = NodeDetails(library=name, seed=plan.seed, long_runs=0, walked=0, searched={}, omitted={}, causes=[])
        family = None
        takes_runs = plan.runs is not None or has_long_runs(plan.node)
        if takes_runs:
            with open_library(plan.node) as library:
                validate_node_options(plan.given, {key: value for key, value in library.options.items() if key != LONG_RUN})
                details.library = library.name
                family = library.family
        else:
            validate_node_options(plan.given, query_abilities(plan.node).options)
            details.omitted["long runs"] = f"the adapter lacks {NEEDS}"
        require_known("--forbid", self.forbids, [hazard.id for hazard in HAZARDS.get(family, ())])
        tally = Tally()
        try:
            if plan.runs is None:
                search_scenarios(plan.node, family, plan.given, account, details, self.processors, self.limits)
            if takes_runs:
                take_runs(plan, tally, self.processors, self.limits)
        except INTERRUPTIONS as stop:
            account.gaps.append(make_gap(stop))
        if takes_runs:
            self._add_runs(plan, tally, family, details)
        omit_accepted(account)
        remaining = {*map(make_key, account.findings)}
        details.causes = [problem for problem in details.causes if problem.key in remaining]
        _add_replays(name, details)
        if scenario and all(finding.excuse for finding in account.findings):
            reason = f"nothing new found in {tally.runs:,} long runs, which ignore the scenario's budgets and prove nothing"
            account.gaps.append(Gap(GapKind.LIMIT, reason, limit=Limit.SIZE))
        return decide(account).make_result(scenario or name, KIND, details, seconds=time.perf_counter() - started)

    def _add_runs(self, plan: Plan, tally: Tally, family: str | None, details: NodeDetails) -> None:
        account = self._account
        details.long_runs = tally.runs
        details.walked = tally.steps
        exempt = {name: f"it does not apply with {option}" for name, option in EXEMPTIONS.items() if plan.given.get(option)}
        omitted = dict.fromkeys(map(read_property, self.leaves_out), "the scenario leaves it out") | exempt
        account.checked += [name for name in SENTENCES if tally.checked[name] and name not in omitted]
        account.outside |= {name: "no long run has come to it" for name in SENTENCES if name not in account.checked} | omitted
        # If a search has found the same failure, it has the shortest example.
        skipped = {*self.leaves_out, *exempt, *(problem.key for problem in details.causes)}
        examples = [tally.examples[key] for key, _ in tally.failed.most_common() if skipped.isdisjoint((key, read_property(key)))]
        tasks = []
        for example in examples:
            failure = example.failure
            hazard = find_hazard(family, failure)
            excuse = _make_excuse(hazard, failure) if hazard and hazard.id not in self.forbids else None
            account.findings.append(Finding(failure.property, failure.message, failure.cause, excuse=excuse))
            if excuse:
                tasks.append((example, HAZARD_STEPS_MAX))
            elif failure.make_key() not in get_accepted_keys():
                tasks.append((example, min(PROBLEM_STEPS_MAX, SHRINKING_STEPS // len(examples))))
        show_progress(f"shrinking {len(tasks)} failures")
        for (example, _), problem in map_in_order(partial(_shrink, plan, self.limits), tasks, self.processors, lambda: None):
            problem.where = (
                f"{tally.failed[problem.key]:,} of {tally.runs:,} long runs, such as that with seed {example.case.features.seed}"
            )
            if hazard := find_hazard(family, example.failure):
                problem.hazard = hazard.id
                problem.see = f"findings/{hazard.page}"
                problem.fails = hazard.id in self.forbids
            details.causes.append(problem)


def _add_replays(node: str, details: NodeDetails) -> None:
    """Give each problem the command that repeats it, and point the result at the first violation, as any exploration does."""
    options = () if node in NAMES else ("--node", node)
    for problem in details.causes:
        if problem.counterexample:
            problem.replay = shlex.join(["kubeproof", "replay", problem.counterexample, *options])
    if first := next((problem for problem in details.causes if problem.fails), None):
        details.counterexample = first.counterexample
        details.replay = first.replay
        details.evidence = [Evidence(None, None, step) for step in first.steps]


def _make_excuse(hazard: Hazard, failure: Failure) -> Excuse[None]:
    return Excuse(hazard.id, failure.cause, (failure.property,), ALL_RELEASES, lambda *_: True, hazard.page)


def _shrink(plan: Plan, limits: Limits, task: tuple[Example, int]) -> NodeProblem:
    """Shrink an example, repeat it in fresh processes, and save it."""
    example, steps_max = task
    key = example.failure.make_key()
    with open_library(plan.node) as library:
        shrinker = Shrinker(library, example.case, key, steps_max, limits)
        shrinker.shrink(plan.given)
    case = shrinker.case
    with open_library(plan.node) as library:
        run = repeat_run(library, case)
    if key not in run.failures:
        problem = f"{library.name} takes other steps when the run with seed {case.features.seed} is repeated ({key})"
        raise InvalidInput(plan.node, None, f"{problem}: expected the same responses to the same calls")
    failure, _ = run.failures[key]
    is_shipped = plan.node in NAMES
    path = make_evidence_folder() / f"{failure.property}.ndjson"
    with write_atomically(str(path)) as file:
        write_long_run(file, Saved(plan.node if is_shipped else None, key, case.features, [*case.script], case.has_calm), run)
    steps = [describe_start(run), *tell_story(run, key)]
    return NodeProblem(failure.property, key, failure.message, [*failure.why], "", steps, str(path))
