"""Merges the results of the searches of a plan into one.

A hazard points at each workload that has it. The steps are printed for the first of them, which has the shortest path, while
the harm that is stated is the worst of all. `--json` has the traces of all workloads under `searches`.

With several invariants, the search continues after the first violation, and the JSON field `properties` has a verdict for each.
Only the first violation has steps and a trace.
"""

from collections.abc import Iterable, Iterator, Sequence

import msgspec
from msgspec import UNSET

from kubeproof.conformance.failover_search.budgets import counts_pods, list_reductions
from kubeproof.conformance.failover_search.planning import Search, SearchPlan
from kubeproof.conformance.failover_search.reading import ClusterFiles
from kubeproof.conformance.failover_search.running import SearchResult
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails, ExploredHazard, SearchBound, WorkloadSearch
from kubeproof.conformance.run.results.findings import AnyFinding, Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind, Limit
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.failures import name_faults
from kubeproof.conformance.scenarios.explore import OUTSIDE_FAILOVER
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import NAME
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.faults import RESTORE
from kubeproof.conformance.systems.kubernetes.hazard_impact.merging import merge_answers

ASSUMED = (
    "users delete pods only in the searches that need it (--set deletions=1 adds that to all)",
    "containers never fail, and a rollout changes only the images",
    "the scheduler may put a pod without affinity or topology spread on any node, since other pods can make any node the best",
    "no toleration ends in the seconds for which a node that is ready again keeps its taint NoExecute",
)
OF_BINDINGS = "bound_once"
"""A search with counted pods has no late or competing bindings, so it cannot show that this holds."""


def merge_accounts(plan: SearchPlan, done: Sequence[SearchResult]) -> Account:
    """Return what the searches and their plan have checked, found and left open."""
    account = Account()
    findings: dict[tuple[str, str], AnyFinding] = {}
    for searched in done:
        result = searched.result
        where = searched.search.title
        properties = searched.details.properties or {}
        if not searched.search.is_optional:
            account.checked += [name for name, verdict in properties.items() if verdict is Verdict.HOLDS]
        account.checked += searched.details.accepted_if_slow or ()
        account.gaps += [gap._replace(reason=f"{where}: {gap.reason}") for gap in result.gaps]
        if result.property:
            # Each group of faults finds what needs no fault.
            finding: AnyFinding = Finding(result.property, f"{where}: {result.message}", step=searched.details.steps or None)
            findings.setdefault((where, result.property), finding)
            for name in [name for name, verdict in properties.items() if verdict is Verdict.VIOLATED]:
                findings.setdefault((where, name), Finding(name, f"{where}: {name} is violated"))
        elif result.verdict is Verdict.HOLDS:
            account.outside |= searched.details.not_judged or {}
    account.findings += findings.values()
    account.extend(plan.account)
    if not done:
        omitted = [f"not modelled: {text}" for text in plan.not_modelled]
        account.gaps.append(Gap(GapKind.UNCHECKED, "; ".join(["no workload was searched", *omitted])))
    return account


def list_size_gaps(done: Sequence[SearchResult]) -> Iterable[Gap]:
    """Yield a gap for each search that has excluded a forbidden hazard only with fewer replicas than the user has."""
    violated = {searched.result.property for searched in done}
    for searched in done:
        search = searched.search
        hazards = tuple([hazard for hazard in searched.list_unsettled() if hazard not in violated])
        if hazards and search.owner:
            size = f"{searched.scenario.size['replicas']} of {search.owner.replicas} replicas"
            names = name_faults(search.faults)
            reason = f"{search.title}: fault={names} was searched only with {size}; choose a size with --set replicas=N"
            yield Gap(GapKind.LIMIT, reason, hazards, limit=Limit.SIZE)


def merge_details(cluster: ClusterFiles, plan: SearchPlan, done: Sequence[SearchResult]) -> ExplorationDetails:
    """Return the details of the first violation or else of the first search, with the sums and the hazards of all."""
    merged = ExplorationDetails(
        control_plane=plan.control_plane.summary,
        is_plane_given=cluster.plane is not None,
        searches=[_describe(searched, cluster) for searched in done],
        reductions=[*plan.reductions, *dict.fromkeys(_list_reductions(done))],
        assumed=[*OUTSIDE_FAILOVER, *cluster.assumptions, *(ASSUMED if cluster.objects else ())],
        not_modelled=[*dict.fromkeys(_list_omitted_delays(done)), *plan.not_modelled],
        invariants={each.name: Place("", each.file, each.line) for each in cluster.invariants if each.line} or UNSET,
        release=cluster.release.value,
        cluster_release=cluster.choice.cluster_release,
    )
    if not done:
        return merged
    main = next((searched for searched in done if searched.result.property), done[0])
    distinct = [searched for searched in done if not searched.same_as]
    own = [searched.details for searched in distinct]
    sums = ExplorationDetails(
        complete=all(searched.details.complete or _is_given_up(searched) for searched in distinct),
        distinct=sum(details.distinct or 0 for details in own),
        generated=sum(details.generated or 0 for details in own),
        observable=merge_hazards(_list_hazards(distinct)) or UNSET,
        bounds=_merge_bounds([each.details for each in distinct if each.search.purpose == "main"]),
        accepted_if_slow={name: why for details in own for name, why in (details.accepted_if_slow or {}).items()} or UNSET,
        second_delay=list_deepened(done) or UNSET,
        limits=[*dict.fromkeys(name for details in own for name in details.limits or ())] or UNSET,
    )
    times = [details.kept or "" for details in own]
    return msgspec.structs.replace(main.details | sums | merged, kept=min(times) or UNSET)


def _is_given_up(searched: SearchResult) -> bool:
    """Whether a search that need not finish has used up its states. The result claims nothing about the rest of it."""
    return searched.search.is_optional and searched.result.verdict is Verdict.UNKNOWN and not searched.interruptions


def _list_hazards(done: Sequence[SearchResult]) -> Iterator[ExploredHazard]:
    """Yield the hazards of all searches. One that is given up adds what it has found, and casts no doubt on the others."""
    answered = {hazard.id for searched in done if not _is_given_up(searched) for hazard in searched.hazards}
    for searched in done:
        for hazard in searched.details.observable or ():
            if _is_given_up(searched) and hazard.answer and hazard.id in answered:
                recovery = hazard.answer.recovery
                known = recovery if recovery and recovery.heals is not None else None
                answer = msgspec.structs.replace(hazard.answer, recovery=known, is_complete=True)
                yield msgspec.structs.replace(hazard, answer=answer)
            else:
                yield hazard


def list_deepened(done: Sequence[SearchResult]) -> list[str]:
    """Return the forbidden hazards that the smallest sizes do not reach even with a second delay."""
    deeper = [searched for searched in done if searched.search.purpose == "forbidden" and searched.scenario.size["delays"] == 2]
    open_ = {
        hazard for searched in deeper if searched.result.verdict is not Verdict.HOLDS for hazard in searched.list_forbidden()
    }
    return [*dict.fromkeys(hazard for searched in deeper for hazard in searched.list_forbidden() if hazard not in open_)]


def _describe(searched: SearchResult, cluster: ClusterFiles) -> WorkloadSearch:
    owner = searched.search.owner
    size = searched.scenario.size
    real_replicas = None
    real_nodes = None
    if owner and not cluster.has_invented_nodes:
        real_nodes = len(owner.placement.nodes)
    if owner and (real_nodes or owner.ref.kind != "DaemonSet"):
        real_replicas = owner.replicas
    held = [name for name, verdict in (searched.details.properties or {}).items() if verdict is Verdict.HOLDS]
    return WorkloadSearch(
        workload=searched.search.workload,
        activity=searched.search.activity,
        replicas=size.get("candidates") or size["replicas"],
        real_replicas=real_replicas,
        nodes=size.get("candidates") or size["nodes"],
        real_nodes=real_nodes,
        settings=searched.details.settings or "",
        verdict=searched.result.verdict,
        property=searched.result.property,
        replay=searched.details.replay or None,
        distinct=searched.details.distinct or 0,
        hazards={hazard.id: str(hazard.run) for hazard in searched.hazards},
        same_as=searched.same_as or None,
        place=_locate(searched.search, cluster),
        violation=searched.details.violation or None,
        purpose=searched.search.purpose,
        delays=size.get("delays"),
        held=[name for name in held if name != OF_BINDINGS or _has_bindings(searched)],
        simplifications=list_reductions(searched.scenario),
    )


def _has_bindings(searched: SearchResult) -> bool:
    return not counts_pods(searched.scenario)


def _locate(search: Search, cluster: ClusterFiles) -> Place | None:
    if search.owner is None:
        return cluster.operators.get(search.workload) if search.activity else None
    if search.owner.ref not in cluster.written:
        return None
    origin = cluster.written[search.owner.ref]
    return Place(search.workload, origin.file, origin.find_line("metadata", "name"), origin.foreign_source)


def _list_omitted_delays(done: Sequence[SearchResult]) -> Iterable[str]:
    for search, scenario, *_ in done:
        if scenario.size.get("delays") != search.scenarios[0].size.get("delays"):
            remedy = f"they need --set delays={search.scenarios[0].size['delays']} and a --time-limit"
            yield f"delays in the {search.title} under fault={name_faults(search.faults)}: {remedy}"


def _list_reductions(done: Sequence[SearchResult]) -> Iterable[str]:
    for searched in done:
        if searched.stopped_at and not searched.same_as:
            larger = f"the {searched.search.title} with {searched.stopped_at} replicas"
            names = name_faults(searched.search.faults)
            yield f"{larger} was too large under fault={names}; the hazards that it has reached are included"
    idle = [search for search, scenario, *_ in done if search.owner and scenario.given["kind"] != search.owner.ref.kind]
    if idle:
        yield "a Deployment changes nothing during evictions, so their steps have only its ReplicaSet"
    owners = {
        searched.search.workload: searched for searched in done if searched.search.owner and searched.search.purpose == "main"
    }
    if len(owners) > 1:
        yield "one workload changes at a time, and takes no capacity from the others"
    for workload, (search, scenario, *_) in owners.items():
        assert search.owner is not None
        if scenario.given.get("pods_per_node", 1) == 1 < search.owner.placement.pods_per_node:
            yield f"a node has capacity for one pod of {workload}, not {search.owner.placement.pods_per_node}, as yours are full"
        if slack_s := search.owner.slack_s:
            yield f"each Job of {workload} ends before the next is due, unless a pause or an outage lasts {slack_s // 60} minutes"
        if scenario.given.get("name", NAME) != search.owner.ref.name and not owners[workload].same_as:
            yield f"the steps call {workload} {scenario.given['name']}"


def merge_hazards(hazards: Iterable[ExploredHazard]) -> list[ExploredHazard]:
    """Return each hazard once, with the answers of all searches, and the path with the fewest faults and key steps."""
    by_id: dict[str, list[ExploredHazard]] = {}
    for hazard in hazards:
        by_id.setdefault(hazard.id, []).append(hazard)
    return [*map(_merge_records, by_id.values())]


def _merge_records(records: Sequence[ExploredHazard]) -> ExploredHazard:
    reached = [record for record in records if record.steps is not None]
    findings = [record for record in reached if not (record.answer and record.answer.restates_fault)] or reached
    if not findings:
        return records[-1]
    shown = min(findings, key=_rank_steps)
    answers = [record.answer for record in findings if record.answer]
    return msgspec.structs.replace(shown, answer=merge_answers(answers) if answers else UNSET)


def _rank_steps(record: ExploredHazard) -> tuple[int, bool, bool, int]:
    """The steps of a restore are shown only if no other fault will do, and those of a second delay only if one will not."""
    if not (record.answer and record.summary):
        return 0, False, False, 0
    faults = record.summary.faults or ()
    has_second_delay = bool(record.found_with and record.found_with.delays > 1)
    return len(faults), RESTORE in faults, has_second_delay, len(record.summary.key_steps)


def _merge_bounds(all_details: Sequence[ExplorationDetails]) -> dict[str, SearchBound]:
    """Return for each bound its least value, within which all searches are complete."""
    merged: dict[str, SearchBound] = {}
    for details in all_details:
        for name, bound in (details.bounds or {}).items():
            other = merged.get(name, SearchBound(bound.value, 0, bound.is_size))
            merged[name] = SearchBound(min(bound.value, other.value), bound.dropped + other.dropped, bound.is_size)
    return merged
