"""Runs all plans on one cluster: side by side, then the shrinking, and then the failovers one at a time.

A scheduler other than `default-scheduler` may have one queue for the whole cluster, in which the pods of one plan wait for
those of another. So if a pod that fits stays pending there, the plan runs again after all others, and only that run counts.
"""

import threading
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from concurrent.futures import FIRST_COMPLETED, ThreadPoolExecutor, wait
from contextvars import copy_context
from functools import partial
from itertools import product
from typing import NamedTuple

from kubeproof.conformance.conform.cluster.api import KINDS
from kubeproof.conformance.conform.cluster.environment import Environment
from kubeproof.conformance.conform.cluster.failovers import Failover
from kubeproof.conformance.conform.cluster.generating import choose_plans, draw_case, list_families
from kubeproof.conformance.conform.cluster.keys import keep_key, make_wide_key
from kubeproof.conformance.conform.cluster.learning import learn_environment
from kubeproof.conformance.conform.cluster.plans import CONTROLLERS, Case, load_cases, needs_own_nodes
from kubeproof.conformance.conform.cluster.player import Pace, Played, play
from kubeproof.conformance.conform.cluster.repeating import Sighting, repeat_plan
from kubeproof.conformance.conform.cluster.sandbox import Testbed, UntilStopped
from kubeproof.conformance.conform.cluster.shrinking import shrink_case
from kubeproof.conformance.conform.cluster.survey import (
    DELAYS_S,
    OF_NODES,
    SWEEPER,
    Survey,
    await_sweeps,
    load_probes,
    survey_cluster,
)
from kubeproof.conformance.conform.generated.plan import GeneratedPlan
from kubeproof.conformance.operators.harness.inputs import Step
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.interruption import defer_signals
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.acceptance import get_accepted_keys, try_accept
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.run.text.progress import show_progress
from kubeproof.conformance.systems.kubernetes.objects.writes import KUBELET
from kubeproof.conformance.systems.kubernetes.rules.placement import DEFAULT_SCHEDULER, pods_that_fit_are_bound
from kubeproof.impl.control_plane.names import SCHEDULER

QUICK_S = 0.3
CAREFUL_S = 1.5
"""Some controllers batch their changes for a second."""
CLOUD_RETRIES_MAX = 5
"""A cloud looks for unready nodes only every few seconds (`--node-monitor-period`), so a plan can pass between two looks."""
FAILOVER_PLANS = ("deployment-lifetime", "statefulset-update", "job", "readiness")


class Agenda(NamedTuple):
    """What to run. `failovers` has commands by their names, each of which runs `rounds` times."""

    cases: Sequence[Case]
    generate: int
    seed: int
    families: Sequence[str]
    failovers: Mapping[str, str]
    rounds: int
    jobs: int
    shrinks: bool
    is_default: bool = False
    """Whether kubeproof has chosen the plans, and not the user."""


class Campaign:
    """Its attributes have the results so far, also if `run` is interrupted."""

    def __init__(self, bed: Testbed, agenda: Agenda, limits: Limits, tell: Callable[[str], object]) -> None:
        self.played: list[Played] = []
        self.examples: dict[str, Played] = {}
        """The shortest run with each difference that the user has not accepted, by its key."""
        self.unrepeated: list[Sighting] = []
        """The differences that only one run of a plan has had."""
        self.skipped: dict[str, str] = {}
        """The plans that have not run, or not to their end, each with what it needs."""
        self.absent: set[str] = set()
        self.hindered: dict[str, str] = {}
        """The components that the environment keeps from being tested, each with the reason."""
        self.strays: list[str] = []
        """The pods that were bound to real nodes."""
        self._bed = bed
        self._agenda = agenda
        self._limits = limits
        self._tell = tell
        self._survey = Survey(frozenset(), confines_pods=False)
        self._confirmed = {*get_accepted_keys()}
        self._lock = threading.Lock()
        self._deferred: list[Case] = []
        self._is_stuck = False

    def run(self) -> None:
        """Do all the work. Raises InvalidInput and LimitReached."""
        agenda = self._agenda
        awaited = load_probes().keys() - DELAYS_S.keys()
        if self._bed.image:
            awaited.difference_update(OF_NODES)
        self._run_all("surveys of the controllers", [partial(self._learn, awaited)], 1, self._keep_survey)
        self.absent |= awaited - self._survey.present - self.hindered.keys()

        slowest_first = sorted(agenda.cases, key=lambda case: DELAYS_S.keys().isdisjoint(case.features))
        tasks = [partial(self._test_or_defer, case) for case in slowest_first]
        tasks += [partial(self._test_generated, empty) for empty in self._choose_generated()]
        self._run_all("plans", tasks, agenda.jobs, self._keep)
        self._reconsider_sweeper()
        self._run_all("plans that run alone", [partial(self._test, case) for case in self._deferred], 1, self._keep)
        # The pods on real nodes have met no full or tainted node, so the scheduler's other bugs could not show.
        fenced = [partial(self._test, run.case, is_fenced=True) for run in self.played if run.strays]
        self._run_all("plans with pods on real nodes", fenced, 1, self._keep)
        if agenda.shrinks:
            jobs = 1 if self._deferred else agenda.jobs
            groups = [keys[0] for keys in self.group_differences()]
            self._run_all("shrunk plans", [partial(self._shrink, key) for key in groups], jobs, self.examples.update)
        self._run_all("failovers", [*self._list_failovers()], 1, self._keep)

    @property
    def environment(self) -> Environment:
        """What it has learned about the cluster."""
        return self._bed.environment

    def group_differences(self) -> list[list[str]]:
        """Return the keys of the differences by their cause: those that first occur in the same step of a plan share one."""
        groups: dict[tuple[str, int | None], list[str]] = {}
        for key in self.examples:
            first = self._find_shortest(key)
            groups.setdefault((first.case.name, first.differences[key].step), []).append(key)
        return [*groups.values()]

    def _find_shortest(self, key: str) -> Played:
        runs = [played for played in self.played if key in played.differences]
        runs = [run for run in runs if key not in run.hurried] or runs
        return min(runs, key=lambda run: (bool(run.case.generated), run.count_before(run.differences[key])[1], run.case.name))

    def _run_all[T](self, noun: str, tasks: Sequence[Callable[[], T]], jobs: int, keep: Callable[[T], None]) -> None:
        threads = ThreadPoolExecutor(jobs, "kubeproof-plan")
        try:
            pending = {threads.submit(copy_context().run, task) for task in tasks}
            while pending:
                show_progress(f"{len(tasks) - len(pending):,} of {len(tasks):,} {noun}, {len(self.examples):,} differences")
                self._limits.check()
                done, pending = wait(pending, 0.5, FIRST_COMPLETED)
                for future in done:
                    keep(future.result())
        except BaseException:
            self._bed.stopped.set()
            raise
        finally:
            with defer_signals():
                threads.shutdown(cancel_futures=True)

    def _learn(self, awaited: Collection[str]) -> Survey:
        self._bed = self._bed._replace(environment=learn_environment(self._bed))
        survey = survey_cluster(self._bed, awaited)
        if survey.taints:  # No pod of that survey has tolerated them.
            self._bed = self._bed._replace(environment=self.environment._replace(taints=tuple(sorted(survey.taints))))
            survey = survey_cluster(self._bed, awaited)
        return survey

    def _keep_survey(self, survey: Survey) -> None:
        # The user says that the cluster has kubelets. If they start no pod, the image may be at fault.
        self._survey = survey._replace(present=survey.present | {KUBELET}) if self._bed.image else survey
        self.hindered |= survey.hindered
        self.strays += survey.strays

    def _reconsider_sweeper(self) -> None:
        """Resume the plans of a namespace controller that has missed its survey, but has removed a namespace by now."""
        if SWEEPER in self.absent and self._bed.watches.has_removed_namespace:
            self.absent.remove(SWEEPER)
            self._survey = self._survey._replace(present=self._survey.present | {SWEEPER})
            self._deferred += [
                case for case in self._agenda.cases if SWEEPER in case.features and self.skipped.pop(case.name, "")
            ]

    def _keep(self, played: Played | None) -> None:
        if played is None:
            return
        self.played.append(played)
        if played.lack:
            self.skipped[played.case.name] = played.lack
        elif played.has_lost_unready_node:
            self.skipped[played.case.name] = "a cloud that keeps an unready node"
        keys = [key for key, finding in played.differences.items() if not try_accept(finding, Account(), key)]
        # One example is enough for a difference that has another key in each plan.
        shown = {make_wide_key(example.differences[key]) for key, example in self.examples.items()}
        keys = [key for key in keys if key in self.examples or make_wide_key(played.differences[key]) not in shown]
        if new := [key for key in keys if key not in self.examples]:
            self._tell(f"the plan {played.case.name} has a difference: {played.differences[new[0]].property}")
        self.examples |= {key: self._find_shortest(key) for key in keys}

    def _choose_generated(self) -> Iterator[GeneratedPlan]:
        agenda = self._agenda
        if not agenda.generate:
            return
        families = [list_families()[name] for name in agenda.families or list_families()]
        present = self._survey.present - {SCHEDULER} if self._bed.image else self._survey.present
        yield from choose_plans([family for family in families if present & {*family.replaces}], agenda.generate, agenda.seed)

    def _test_generated(self, empty: GeneratedPlan) -> Played | None:
        with self._lock:
            case = draw_case(empty, choose_release(self._bed.release).model, self._supports)
        if not (case.generated and case.generated.moves):
            self.skipped[case.name] = "a step that the cluster supports"
            return None
        return self._test_or_defer(case)

    def _supports(self, step: Step) -> bool:
        kind = step.value.get("kind", "Pod")
        if self._bed.image and needs_own_nodes(step):
            return False
        return kind in self._bed.kinds and self._survey.present.issuperset(CONTROLLERS.get(kind, ()))

    def _test_or_defer(self, case: Case) -> Played | None:
        """Defer a plan whose pods the scheduler might bind to the nodes of another."""
        is_straying = SCHEDULER in self._survey.present and not (self._survey.confines_pods or self._bed.image)
        if is_straying and SCHEDULER in (*case.features, *case.needs):
            self._deferred.append(case)
            return None
        return self._test(case, is_alone=self._agenda.jobs == 1)

    def _test(self, case: Case, *, is_fenced: bool = False, is_alone: bool = True) -> Played | None:
        if delayed := (DELAYS_S.keys() & case.features) - self._survey.present - self.absent:
            survey = survey_cluster(self._bed, delayed)
            with self._lock:
                self.hindered |= survey.hindered
                self.absent |= delayed - survey.present - survey.hindered.keys()
                self._survey = self._survey._replace(present=self._survey.present | survey.present)
        if lack := self._find_lack(case):
            self.skipped[case.name] = lack
            return None
        if is_alone and SWEEPER in self._survey.present.intersection(case.features):
            await_sweeps(self._bed)
        quick = Pace(QUICK_S, self._confirmed, is_fenced)
        first = self._play(case, quick)
        if not is_alone and (_is_spoiled_by_cloud(first) or self._may_wait_for_other_plans(first)):
            self._deferred.append(case)
            return None
        for _ in range(CLOUD_RETRIES_MAX):
            if not _is_spoiled_by_cloud(first):
                break
            first = self._play(case, quick)
        replay = partial(self._play, case, Pace(self._choose_careful_s(first), is_fenced=is_fenced))
        played, unrepeated = repeat_plan(first, replay, self._confirmed, self._bed.release, UntilStopped(self._bed.stopped))
        self.unrepeated.extend(unrepeated)
        return played

    def _choose_careful_s(self, played: Played) -> float:
        """Return how long a repetition must be quiet. A controller whose write waits for a slow store only seems to be idle."""
        return max(CAREFUL_S, min(2 * played.slowest_write_s, self._bed.patience_s))

    def _may_wait_for_other_plans(self, played: Played) -> bool:
        """Whether a difference may come from a queue that all plans share: that of deleted namespaces, or Volcano's for pods."""
        if played.differences and SWEEPER in self._survey.present.intersection(played.case.features):
            return True
        is_pending = any(finding.property == pods_that_fit_are_bound.id for finding in played.differences.values())
        return is_pending and self.environment.scheduler != DEFAULT_SCHEDULER

    def _play(self, case: Case, pace: Pace, failover: Failover | None = None) -> Played:
        # Only the plans about the delayed controllers wait for them.
        present = self._survey.present - (DELAYS_S.keys() - case.features)
        played = play(self._bed, self._survey._replace(present=present), case, pace, failover)
        self.strays.extend(played.strays)
        return played

    def _find_lack(self, case: Case) -> str:
        if self._bed.image and case.needs_own_nodes:
            return "simulated nodes"
        lacking = [KINDS[kind].plural for kind in case.kinds if kind not in self._bed.kinds]
        lacking += case.needs - self._survey.present
        if self._survey.present.isdisjoint(case.features):
            lacking += case.features
        return ", ".join(sorted({*lacking}))

    def _shrink(self, key: str) -> dict[str, Played]:
        example = self.examples[key]

        def replay(case: Case, pace: Pace) -> Played:
            played = self._play(case, pace)
            played.account.findings = [keep_key(finding, example.differences[key]) for finding in played.account.findings]
            return played

        smaller = shrink_case(example, key, partial(replay, pace=Pace(QUICK_S, self._confirmed, example.is_fenced)))
        if smaller is None:
            return {}
        played = replay(smaller, Pace(self._choose_careful_s(example), self._confirmed - {key}, example.is_fenced))
        return {key: played} if key in played.differences else {}

    def _list_failovers(self) -> Iterator[Callable[[], Played | None]]:
        agenda = self._agenda
        if not agenda.failovers:
            return
        # The invariants of plans describe runs with one leader.
        cases = [case._replace(plan=case.plan._replace(invariants=())) for case in load_cases(FAILOVER_PLANS)]
        if lack := self._find_lack(cases[0]):
            raise InvalidInput("--failover", None, f"expected a cluster that runs Deployments, but it lacks {lack}")
        cases = [case for case in cases if not self._find_lack(case)]
        previous = ""
        for number, (turn, (index, name)) in enumerate(product(range(agenda.rounds), enumerate(agenda.failovers)), 1):
            # The plans take turns. Each starts with its second step, since the first has no workload to disturb yet.
            visits, position = divmod(agenda.seed + number - 1, len(cases))
            case = cases[position]
            step = (1 + visits + visits // len(case.plan.steps)) % len(case.plan.steps)
            failover = Failover(name, agenda.failovers[name], step, is_during=(turn + index) % 2 == 0, previous=previous)
            previous = name
            yield partial(self._test_failover, case._replace(name=f"{case.name}-failover-{number}"), failover)

    def _test_failover(self, case: Case, failover: Failover) -> Played | None:
        if self._is_stuck:
            self.skipped[case.name] = "a cluster that has recovered"
            return None
        played = self._play(case, Pace(CAREFUL_S), failover)
        self._is_stuck = bool(played.outage and played.outage.stuck)
        return played


def _is_spoiled_by_cloud(played: Played) -> bool:
    """Whether a run has lost its unready node before it found anything. Without other plans, the node is unready more briefly."""
    return played.has_lost_unready_node and not played.differences
