"""The entry point of `kubeproof conform cluster`: guards the cluster, runs the campaign, saves Runs, and builds the result."""

import re
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import NamedTuple

import msgspec
import yaml

from kubeproof.conformance.conform.cluster.api import Api
from kubeproof.conformance.conform.cluster.campaign import Agenda, Campaign
from kubeproof.conformance.conform.cluster.checker.checking import join_plans
from kubeproof.conformance.conform.cluster.environment import Environment
from kubeproof.conformance.conform.cluster.features import list_features
from kubeproof.conformance.conform.cluster.foreign import list_user_workloads
from kubeproof.conformance.conform.cluster.inventory import list_stranded_pods, remove_all
from kubeproof.conformance.conform.cluster.keys import NARROW_KEYS, make_wide_key
from kubeproof.conformance.conform.cluster.lease import RunLease
from kubeproof.conformance.conform.cluster.plans import Case
from kubeproof.conformance.conform.cluster.player import RECOVERS, Played
from kubeproof.conformance.conform.cluster.repeating import Sighting
from kubeproof.conformance.conform.cluster.sandbox import Testbed
from kubeproof.conformance.conform.cluster.subjects import account_for_components, account_for_plans
from kubeproof.conformance.conform.cluster.survey import list_unserved
from kubeproof.conformance.conform.cluster.trace import SYSTEM
from kubeproof.conformance.conform.cluster.watches import Watches
from kubeproof.conformance.conform.generated.plan import demand_family
from kubeproof.conformance.operators.demands import account_for_images, collect_images
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.record.kubernetes.kubeconfig import Access
from kubeproof.conformance.record.kubernetes.leftovers import print_leftovers
from kubeproof.conformance.run.disk.files import write_atomically
from kubeproof.conformance.run.disk.output_kinds import PLAN, RUN
from kubeproof.conformance.run.disk.outputs import make_evidence_folder
from kubeproof.conformance.run.disk.replacing import Input, Output, require_replaceable
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.process.fault_commands import demand_effect
from kubeproof.conformance.run.process.interruption import defer_signals
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.details.cluster import ClusterDetails, ClusterDifference
from kubeproof.conformance.run.results.features import Support
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.run import Header
from kubeproof.conformance.run.settings.acceptance import make_key, omit_accepted, reject_wide_key, try_accept
from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.run.text.progress import show_progress
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, name, namespace
from kubeproof.conformance.systems.kubernetes.rules.placement import DEFAULT_SCHEDULER
from kubeproof.impl.control_plane.names import SCHEDULER
from kubeproof.impl.release import Release

KIND = "conform"
SOURCE = "kubeproof conform cluster"
RUN_NAME = "cluster.ndjson"


class Target(NamedTuple):
    """A cluster, and how it may be used. With an `image`, pods run on its own nodes."""

    access: Access
    release: str | None
    image: str | None
    allows_workloads: bool
    patience_s: float
    scheduler: str


def check_cluster(
    subject: str, target: Target, agenda: Agenda, out: Path | None, limits: Limits, tell: Callable[[str], object]
) -> Result:
    """Test a cluster, and remove all that the test has created. Raises InvalidInput."""
    started = time.monotonic()
    if out is not None:
        _require_free_names(out, agenda)
    account = Account()
    with closing(Api(target.access)) as api:
        served = api.discover()
        _require_testable(target, served)
        version = api.read_version()
        choice = choose_release(target.release, [version])
        release = choice.controllers
        with closing(Watches(api, served)) as watches:
            nodes = f"pods that run {target.image}" if target.image else "simulated nodes"
            tell(f"creating namespaces, {nodes}, volumes and classes under {watches.prefix}-* at {target.access.url}")
            bed = Testbed(
                api,
                watches,
                [*served],
                release,
                target.image,
                target.patience_s,
                threading.Event(),
                Environment(target.scheduler),
            )
            campaign = Campaign(bed, agenda, limits, tell)
            lease = None
            try:
                with defer_signals():
                    lease = RunLease(api, watches.prefix)
                _remove_earlier_runs(lease, bed, tell)
                campaign.run()
            except LimitReached as reached:
                account.gaps.append(reached.make_gap())
            except InvalidInput as error:
                if not campaign.played:
                    raise
                # A cluster that crashes must not take the results so far with it.
                account.gaps.append(Gap(GapKind.FAILED_WORK, f"the test has ended early: {error}"))
            finally:
                with defer_signals():
                    show_progress("removing the objects of the test")
                    bed.stopped.set()
                    if lease:
                        lease.close()
                    has_lease = lease is None or lease.may_exist
                    leftovers = remove_all(
                        api, watches.prefix, served, target.patience_s, ownership=watches.ownership, has_lease=has_lease
                    )
                    print_leftovers(api.access, [*leftovers, *list_stranded_pods(api, watches.prefix)])
                    if stranded := join_names(sorted(watches.stranded.copy())):
                        tell(f"these pods of others were bound to simulated nodes, where they could not start: {stranded}")

    played = sorted(campaign.played, key=lambda run: run.case.name)
    account.extend(join_plans(run.account for run in played))
    hindered = {name: reason for name, reason in campaign.hindered.items() if _is_wanted(name, agenda)}
    account.gaps += [Gap(GapKind.FAILED_WORK, f"{name} cannot be tested: {reason}") for name, reason in hindered.items()]
    if not account.gaps:
        account.gaps += _list_gaps(agenda, played)
    found = {key for run in played for key in run.differences}
    sightings = sorted(campaign.unrepeated, key=lambda sighting: not sighting.is_explained)
    unrepeated = {sighting.key: sighting for sighting in sightings if sighting.key not in found}
    doubts = [sighting for sighting in unrepeated.values() if not sighting.is_explained]
    accepted = {doubt.key for doubt in doubts if try_accept(doubt.finding, account, doubt.key)}
    account.gaps += [_make_gap(doubt) for doubt in doubts if doubt.key not in accepted]
    absent = {component: _explain_absence(component, bed) for component in sorted(campaign.absent)}
    requested = _list_requested(agenda, target)
    features = list_features(requested, played, doubts, accepted, absent, _list_unplayed(agenda, campaign) | hindered)
    silent = [component for component in absent if not list_unserved(component, served)]
    wanted = [feature for feature in features if feature.support is not Support.ABSENT or _is_wanted(feature.name, agenda)]
    account.extend(account_for_components(wanted, silent, requested, campaign.skipped))
    account.extend(account_for_plans(agenda, played, campaign.skipped))
    account.extend(_account_for_demands(agenda, target, campaign))
    for finding in (*account.findings, *(doubt.finding for doubt in doubts)):
        if not finding.excuse:
            reject_wide_key(make_wide_key(finding), make_key(finding))
    omit_accepted(account)
    decision = decide(account)
    folder = out or make_evidence_folder()
    details = ClusterDetails(
        version=version,
        compared_with=choice.model,
        cluster_release=choice.cluster_release,
        plans=len(played),
        plan_steps=sum(len(run.commands) for run in played),
        features=features,
        silent=silent,
        causes=[
            _describe(keys, campaign.examples, played, folder / f"difference-{number}", release)
            for number, keys in enumerate(campaign.group_differences(), 1)
        ],
        unrepeated=[
            _describe([key], {key: sighting.played}, [sighting.played], folder / f"unrepeated-{number}", release)
            for number, (key, sighting) in enumerate(unrepeated.items(), 1)
        ],
        known_flaws=sorted({finding.excuse.id for finding in account.findings if finding.excuse}),
        skipped_plans=dict(sorted(campaign.skipped.items())),
        skipped_steps=[f"{run.case.name}: {step}" for run in played for step in run.skipped],
        outages=[run.outage for run in campaign.played if run.outage],
        run=_save_run(folder / RUN_NAME, played, release) if played else None,
        leftovers=[leftover.path for leftover in leftovers],
        scheduler=campaign.environment.scheduler,
        admitted_fields=campaign.environment.admitted_fields,
        stray_pods=sorted({*campaign.strays}),
    )
    message = decision.explain() or f"the tested features conform to Kubernetes {choice.model}"
    return decision.make_result(subject, KIND, details, message=message, seconds=time.monotonic() - started)


def _require_testable(target: Target, served: Mapping[str, Sequence[Object]]) -> None:
    url = target.access.url
    for kind in ("Pod", "Node"):
        if kind not in served:
            raise InvalidInput(
                url, None, f"expected a cluster that serves the kind {kind}: `conform apiserver` tests other servers"
            )
    foreign = [*list_user_workloads(served)]
    if foreign and not target.allows_workloads:
        first = f"{foreign[0]['kind']} {namespace(foreign[0])}/{name(foreign[0])}"
        raise InvalidInput(
            url, None, f"expected a cluster without workloads, but it has {first}: --allow-workloads tests it anyway"
        )


def _remove_earlier_runs(lease: RunLease, bed: Testbed, tell: Callable[[str], object]) -> None:
    if lease.failure:
        tell(f"this run has no Lease, so no later one removes its objects if it is killed: {lease.failure}")
    for prefix in filter(lease.has_ended, lease.list_expired()):
        tell(f"removing the objects under {prefix}-*, since the Lease of their run has expired")
        left = remove_all(bed.api, prefix, bed.kinds, bed.patience_s, partial(lease.has_ended, prefix))
        print_leftovers(bed.api.access, [*left, *list_stranded_pods(bed.api, prefix)])


def _is_wanted(component: str, agenda: Agenda) -> bool:
    return bool(agenda.generate or agenda.failovers) or any(component in (*case.features, *case.needs) for case in agenda.cases)


def _list_unplayed(agenda: Agenda, campaign: Campaign) -> dict[str, str]:
    """Return the features with a plan that an early end of the test has prevented, each with that reason."""
    done = {*campaign.skipped, *(run.case.name for run in campaign.played)}
    return {name: f"the plan {case.name} has not run" for case in agenda.cases if case.name not in done for name in case.features}


def _list_gaps(agenda: Agenda, played: Sequence[Played]) -> Iterator[Gap]:
    """Yield the work that was asked for, and that something absent has prevented."""
    if all(run.lack for run in played):
        yield Gap(GapKind.UNCHECKED, "no plan has run, since each needs something that is absent")
    elif untried := sorted(agenda.failovers.keys() - {run.outage.name for run in played if run.outage}):
        yield Gap(GapKind.FAILED_WORK, f"no plan has come to the failover {join_names(untried)}", (RECOVERS,))


def _account_for_demands(agenda: Agenda, target: Target, campaign: Campaign) -> Account:
    """Return the families, failovers, images and the scheduler that the user has named. Unlike defaults, none may be absent."""
    finished = [run.case for run in campaign.played if not run.lack]
    account = Account(used={demand_family(case.generated.family) for case in finished if case.generated})
    if not agenda.is_default:
        for case in agenda.cases:
            account.demands += _list_unused_images(case, campaign.played)
    account.demands += map(demand_family, agenda.families)
    account.demands += map(demand_effect, agenda.failovers)
    if target.scheduler != DEFAULT_SCHEDULER:
        problem = f"no scheduler has bound the pods of --scheduler-name {target.scheduler}"
        account.demands.append(Demand(DemandKind.VALUE, "--scheduler-name", problem))
        if SCHEDULER not in campaign.absent:
            account.used.add(account.demands[-1])
    return account


def _list_unused_images(case: Case, played: Sequence[Played]) -> list[Demand]:
    """Return the patterns in a plan's `images` that match none of its pods, if it has run to its end."""
    runs = [run for run in played if run.case.name == case.name and run.is_complete]
    objects = [args.get("object") for run in runs for action, args in run.lines if action == "watch"]
    account = account_for_images(case.plan, collect_images(objects), Options())
    unused = [demand for demand in account.demands if runs and demand not in account.used]
    return [replace(demand, problem=f"{case.name}: {demand.problem}") for demand in unused]


def _list_requested(agenda: Agenda, target: Target) -> Sequence[Case]:
    """Return the plans that the user has asked for. `--cluster-nodes` rules out the default plans that need simulated nodes."""
    if agenda.is_default and target.image:
        return [case for case in agenda.cases if not case.needs_own_nodes]
    return agenda.cases


def _make_gap(doubt: Sighting) -> Gap:
    reason = f"only one run of the plan {doubt.played.case.name} has this difference: {doubt.finding.message}"
    return Gap(GapKind.UNSETTLED, reason, (doubt.finding.property,))


def _explain_absence(component: str, bed: Testbed) -> str:
    if unserved := list_unserved(component, bed.kinds):
        return f"{join_names(unserved)} are not served"
    return f"no reaction within {bed.patience_s:g} s"


def _require_free_names(folder: Path, agenda: Agenda) -> None:
    """Raise InvalidInput if the evidence could replace a user's file, or a plan of an earlier run that is now an input."""
    kinds = {"ndjson": RUN, "yaml": PLAN} if agenda.generate else {"ndjson": RUN}
    for path in sorted(folder.glob("*")):
        if path.name == RUN_NAME or re.fullmatch(rf"(difference|unrepeated)-\d+\.({'|'.join(kinds)})", path.name):
            output = Output("--out", str(path), kinds[path.suffix[1:]])
            require_replaceable([output], [Input(case.name) for case in agenda.cases])


def _describe(
    keys: Sequence[str], examples: Mapping[str, Played], played: Sequence[Played], stem: Path, release: Release
) -> ClusterDifference:
    example = examples[keys[0]]
    finding = example.differences[keys[0]]
    case = example.case
    plan = None if example.outage else case.name
    if case.generated:
        plan = f"{stem}.yaml"
        document = case.generated.write_document()
        document["replaces"] = case.features
        document["setup"] = [manifest.value for manifest in case.plan.setup]
        document["steps"] = [step | {"optional": True} for step in document["steps"]]
        with write_atomically(plan) as file:
            file.write(yaml.safe_dump(document, sort_keys=False).encode())
    return ClusterDifference(
        keys=[*keys],
        message=finding.sentence or finding.message,
        cause=finding.cause,
        further=[examples[key].differences[key].message for key in keys[1:]],
        plans=[*dict.fromkeys(run.case.name for run in played if keys[0] in run.differences)],
        steps=[*example.commands[: example.count_before(finding)[1]]],
        plan=plan,
        run=_save_run(stem.with_suffix(".ndjson"), [example], release),
    )


def _save_run(path: Path, played: Sequence[Played], release: Release) -> str:
    encoder = msgspec.json.Encoder()
    with write_atomically(str(path)) as file:
        file.write(encoder.encode_lines([Header(system=SYSTEM, source=SOURCE, options={"release": release, NARROW_KEYS: True})]))
        for run in played:
            actor = f"{run.case.name}-fenced" if run.is_fenced else run.case.name
            file.write(encoder.encode_lines({"action": action, "actor": actor, "args": args} for action, args in run.lines))
    return str(path)
