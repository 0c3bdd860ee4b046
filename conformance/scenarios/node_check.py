"""`kubeproof explore --node` without a scenario: all exhaustive scenarios that apply, then long runs, and one result for both.

`--walks` takes only the long runs. Failures with one cause are one problem, which is shrunk and saved. A known bug of the
library is a hazard, and fails nothing. Runs that end at an excused failure are replaced, and a pass needs enough whole ones.
"""

import shlex
import time
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, field
from functools import partial

from kubeproof.conformance.nodes.catalogue import NAMES, find_command, is_checkout, query_abilities
from kubeproof.conformance.nodes.long_runs.campaign import Example, Plan, Tally, cover_features, replace_ended_runs, take_runs
from kubeproof.conformance.nodes.long_runs.features import EXEMPTIONS
from kubeproof.conformance.nodes.long_runs.hazards import HAZARDS, Hazard, find_hazard, list_hazards, list_unguaranteed
from kubeproof.conformance.nodes.long_runs.libraries import NEEDS, has_long_runs, open_library
from kubeproof.conformance.nodes.long_runs.members import LONG_RUN
from kubeproof.conformance.nodes.long_runs.phases import add_phases
from kubeproof.conformance.nodes.long_runs.properties import SENTENCES, Failure
from kubeproof.conformance.nodes.long_runs.reproductions import is_reproduced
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
from kubeproof.conformance.run.results.findings import ALL_RELEASES, AnyFinding, Excuse, Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind, Limit
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.settings.acceptance import (
    get_accepted_keys,
    is_accepting,
    make_key,
    omit_accepted,
    read_property,
    reject_wide_key,
)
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
        plan = plan._replace(hazards=list_hazards(family, name))
        unguaranteed = list_unguaranteed(family, name)
        tally = Tally()
        try:
            if plan.runs is None:
                search_scenarios(plan.node, family, plan.given, unguaranteed, account, details, self.processors, self.limits)
            if takes_runs:
                take_runs(plan, tally, self.processors, self.limits)
                if self._may_pass(tally):
                    replace_ended_runs(plan, tally, self.processors, self.limits)
                    cover_features(plan, tally, self.limits)
        except INTERRUPTIONS as stop:
            account.gaps.append(make_gap(stop))
        if takes_runs:
            details.long_runs = tally.runs
            details.whole_runs = tally.whole_runs
            details.walked = tally.steps
            self._add_coverage(plan, tally)
            self._add_failures(_withdraw_fixed_hazards(plan, tally), tally, family, details)
        omit_accepted(account, _identify)
        remaining = {*map(make_key, account.findings)}
        details.causes = [problem for problem in details.causes if problem.key in remaining]
        _add_replays(name, details)
        if scenario and all(finding.excuse for finding in account.findings):
            reason = f"nothing new found in {tally.runs:,} long runs, which ignore the scenario's budgets and prove nothing"
            account.gaps.append(Gap(GapKind.LIMIT, reason, limit=Limit.SIZE))
        return decide(account).make_result(scenario or name, KIND, details, seconds=time.perf_counter() - started)

    def _list_exemptions(self) -> dict[str, str]:
        """Return the properties that do not apply with the given options, each with the reason."""
        return {name: f"it does not apply with {option}" for name, option in EXEMPTIONS.items() if self.plan.given.get(option)}

    def _list_examples(self, tally: Tally) -> list[Example]:
        """Return an example of each failure that counts, the most frequent one first."""
        skipped = {*self.leaves_out, *self._list_exemptions()}
        return [tally.examples[key] for key, _ in tally.failed.most_common() if skipped.isdisjoint((key, read_property(key)))]

    def _may_pass(self, tally: Tally) -> bool:
        """Return whether the failures so far are excused, or may be once the file of accepted ones is updated."""
        return is_accepting() or (not self._account.findings and all(example.hazard for example in self._list_examples(tally)))

    def _add_coverage(self, plan: Plan, tally: Tally) -> None:
        account = self._account
        add_phases(plan, tally, account)
        omitted = dict.fromkeys(map(read_property, self.leaves_out), "the scenario leaves it out") | self._list_exemptions()
        reason = "too few long runs came to their end"
        if tally.has_enough_whole_runs(plan):
            account.checked += [name for name in SENTENCES if name in tally.checked and name not in omitted]
            reason = "no long run has come to it"
        account.outside |= {name: reason for name in SENTENCES if name not in account.checked} | omitted

    def _add_failures(self, plan: Plan, tally: Tally, family: str | None, details: NodeDetails) -> None:
        # If a search has found the same failure, it has the shortest example.
        searched = {problem.key for problem in details.causes}
        examples = self._list_examples(tally)
        tasks = []
        findings: dict[str, AnyFinding] = {}
        for example in examples:
            failure = example.failure
            key = failure.make_key()
            if not example.hazard:
                reject_wide_key(failure.make_wide_key(), key if failure.cause else None)
            if key in searched:
                continue
            findings[key] = Finding(failure.property, failure.message, failure.cause)
            if example.hazard and example.hazard.id not in self.forbids:
                tasks.append((example, HAZARD_STEPS_MAX))
            elif not (failure.cause and key in get_accepted_keys()):
                tasks.append((example, min(PROBLEM_STEPS_MAX, SHRINKING_STEPS // len(examples))))
        show_progress(f"shrinking {len(tasks)} failures")
        shrink = partial(_shrink, plan, self.limits)
        for (example, _), (problem, hazard) in map_in_order(shrink, tasks, self.processors, lambda: None):
            failure = example.failure
            seed = example.case.features.seed
            problem.where = f"{tally.failed[problem.key]:,} of {tally.runs:,} long runs, such as that with seed {seed}"
            if hazard is None:
                problem.why += _explain_similar_hazard(HAZARDS.get(family, ()), plan.hazards, failure)
            else:
                problem.hazard = hazard.id
                problem.see = f"findings/{hazard.page}"
                problem.fails = hazard.id in self.forbids
                if not problem.fails:
                    findings[problem.key] = findings[problem.key]._replace(excuse=_make_excuse(hazard, failure))
            details.causes.append(problem)
        self._account.findings += findings.values()


def _withdraw_fixed_hazards(plan: Plan, tally: Tally) -> Plan:
    """Take a hazard from the examples, and from the returned plan, for each cause that the node's known bug no longer has."""
    excused = {key: example for key, example in tally.examples.items() if example.hazard}
    if plan.node in NAMES or not excused:
        return plan
    with open_library(plan.node) as library:
        causes = sorted({example.failure.cause for example in excused.values()})
        fixed = {cause for cause in causes if not is_reproduced(library, cause)}
    tally.examples |= {key: example._replace(hazard=None) for key, example in excused.items() if example.failure.cause in fixed}
    return plan._replace(hazards=[hazard for hazard in plan.hazards if fixed.isdisjoint(hazard.causes)])


def _identify(finding: AnyFinding) -> str | None:
    """Return the key that accepts a finding. One without a cause has none."""
    return make_key(finding) if finding.code else None


def _explain_similar_hazard(of_library: Iterable[Hazard], of_version: Collection[Hazard], failure: Failure) -> Iterator[str]:
    for hazard in of_library:
        if failure.cause not in hazard.causes:
            continue
        reason = "this node is not known to be of a version that has it"
        if hazard in of_version:
            reason = f"that needs a step such as {hazard.needs[0]}, and this run has none"
        yield f"it resembles the library's known bug {hazard.id}, but {reason}"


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


def _shrink(plan: Plan, limits: Limits, task: tuple[Example, int]) -> tuple[NodeProblem, Hazard | None]:
    """Shrink an example, repeat it in fresh processes, and save it. It keeps its hazard only if it still has what that needs."""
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
    hazard = find_hazard([example.hazard], failure, run.list_steps(key)) if example.hazard else None
    return NodeProblem(failure.property, key, failure.message, [*failure.why], "", steps, str(path)), hazard
