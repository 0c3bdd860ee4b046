"""Detects an operator that does not really work in the test cluster, so that it cannot pass vacuously.

An operator that is stuck, for example because it cannot reach its database, ends in the same state under every fault. So the
fault-free runs of `kubeproof operator` are searched for warning signs, called doubts: a custom resource that never becomes
Ready (`never_ready`), and connection errors that persist in the log or in a status (`never_connects`). evidence.py,
reconciles.py, handlers.py and appointments.py add further ones.

A resource is expected to become Ready if it has that condition, or if its CRD has a column for it. Without such a condition,
the signs are a `status.ready` that stays false, and a `status.phase` or `status.state` such as Pending. A connection error
persists if it recurs in the log until a step ends, ends most steps in which the operator writes, or stays in a status.

An operator that reports no problem, and requeues for ever, cannot be told from one that resyncs. Only an `assert` can do that.
"""

import json
import re
from collections import Counter
from collections.abc import Iterator, Sequence

from kubeproof.conformance.operators import appointments, evidence, handlers, reconciles
from kubeproof.conformance.operators.effects import Effect, identify, make_effect
from kubeproof.conformance.operators.harness.control_plane.server import only_updates_times
from kubeproof.conformance.operators.harness.record import OPERATOR, USER, Key, Record
from kubeproof.conformance.operators.harness.sandbox.names import DOMAIN
from kubeproof.conformance.operators.observation import Observer, get_written_object
from kubeproof.conformance.operators.plan import Plan
from kubeproof.conformance.operators.properties import (
    NEVER_CALLED,
    NEVER_CONNECTS,
    NEVER_READY,
)
from kubeproof.conformance.operators.reference import Reference
from kubeproof.conformance.operators.states import Normaliser
from kubeproof.conformance.run.text.english import format_count, join_with_and, shortened
from kubeproof.impl.apiserver.strategy import Object

READY_COLUMN = re.compile(r"""conditions\[\?\(@\.type *== *["']Ready["']\)\]""")
CONNECTION_FAILURE = re.compile(
    r"connection (refused|timed out)|no route to host|(network|host) is unreachable|dial (tcp|udp)\b.*(timeout|lookup)"
    r"|no such host|name or service not known|nodename nor servname|failure in name resolution|failed to lookup address"
    r"|connect call failed|cannot connect to host|ConnectException|UnknownHostException|ConnectionRefused"
    r"|\b(ECONNREFUSED|ENETUNREACH|EHOSTUNREACH|ENOTFOUND|EAI_AGAIN)\b",
    re.IGNORECASE,
)
"""How the C library and the runtimes of Go, Python, Java, Rust and Node.js word it."""
HOW_TO_CONNECT = "serve its address with --stub, or allow --network host"
EARLY_PHASES = re.compile(
    r"pending|waiting\w*|creating|provisioning|initializing|starting|processing|progressing|reconciling|not ?ready|failed|error",
    re.IGNORECASE,
)
HOW_TO_GET_READY = (
    "add to the plan what the object waits for; if that is a response of its pods, serve their port with --stub, "
    "since no container runs in the test cluster"
)
HOSTS_MAX = 3


def list_doubts(plan: Plan, reference: Reference, samples: Sequence[Record]) -> list[Effect]:
    """Return the signs that the operator does not work, as far as all complete runs have them. A plan can accept each.

    Causes, such as an error, come before what may follow from them, such as an object that is not ready.
    """
    runs = []
    for record in samples:
        if record.ending.reason == "completed":
            doubts: dict[str, Effect] = {}
            for doubt in [*_find_doubts(plan, reference, record)] or _find_silent_dial(record):
                doubts.setdefault(identify(doubt), doubt._replace(message=record.conceal(doubt.message)))
            runs.append(doubts)
    if not runs:
        return []
    return [doubt for id_, doubt in runs[0].items() if all(id_ in run for run in runs)]


def _find_doubts(plan: Plan, reference: Reference, record: Record) -> Iterator[Effect]:
    observer = Observer(reference.random_names, reference.literal)
    for write in record.writes:
        observer.follow(write)
    normaliser = observer.normaliser
    yield from reconciles.find_unstarted_controllers(record)
    yield from _find_errors(record)
    yield from _find_uncalled_webhooks(plan)
    yield from appointments.find_unawaited(record, normaliser)
    yield from (_advise_on_waiting(doubt, record) for doubt in _find_unready(plan, normaliser, record))
    versions: dict[tuple[str, str], list[Object]] = {}
    for _, value in _list_custom_objects(record):
        versions.setdefault((normaliser.normalise_name(value), value["metadata"].get("uid")), []).append(value)
    for (name, _), values in versions.items():
        yield from (_advise_on_waiting(doubt, record) for doubt in evidence.find_failed_conditions(values, name))
    yield from evidence.find_unfinished_deletions(record, normaliser)
    if any(evidence.list_active_steps(record)):  # Otherwise the campaign tries no fault, and says why.
        yield from evidence.find_ignored_steps(plan.steps, record)


def describe_unanswered_hosts(record: Record) -> str:
    """Return which hosts the operator has looked up in vain, or "". It need not log that it cannot connect to them."""
    hosts = [f"{host} (port {ports})" if ports else host for host, ports in sorted(record.unanswered_hosts.items())]
    if not hosts:
        return ""
    if len(hosts) > HOSTS_MAX:
        hosts[HOSTS_MAX:] = [format_count(len(hosts) - HOSTS_MAX, "further host")]
    problem = f"the operator looks up {join_with_and(hosts)}, where nothing listens in the test cluster"
    return record.conceal(f"{problem}: if it connects there, give it a server with --stub [NAME:]PORT=COMMAND")


def _find_silent_dial(record: Record) -> Iterator[Effect]:
    """Yield a finding if the operator looks up a Service or a pod that nothing serves. An outside host may be for telemetry."""
    if hosts := sorted(host for host in record.unanswered_hosts if host.endswith(DOMAIN)):
        effect = make_effect(NEVER_CONNECTS, ["connection"], f"no connection of the operator to {hosts[0]} can succeed")
        yield _advise_on_waiting(effect, record)


def _advise_on_waiting(doubt: Effect, record: Record) -> Effect:
    return doubt._replace(advice=describe_unanswered_hosts(record) or HOW_TO_GET_READY)


def _find_errors(record: Record) -> Iterator[Effect]:
    """Yield the connections, requests and reconciles that keep failing, but no reconcile that fails for one of the others."""
    connections = [*_find_failed_connection(record)]
    requests = [*evidence.find_failing_requests(record)]
    yield from (*connections, *requests)
    responses = [failed.message for failed in record.failed_requests if requests and failed.message]
    for error, doubt in (*reconciles.find_failing_reconciles(record), *handlers.find_failing_handlers(record)):
        is_connection = connections and CONNECTION_FAILURE.search(error)
        if not (is_connection or any(response in error for response in responses)):
            yield doubt


def _find_unready(plan: Plan, normaliser: Normaliser, record: Record) -> Iterator[Effect]:
    """Yield a finding for each custom object that should become ready, but is not ready after any step."""
    # Without a condition, only its definition tells that an object should get one. Another controller may be in charge of it.
    announced = _list_kinds_with_ready_column(plan)
    watched = {resource for _, resource in record.observed}
    user_writes = [write for write in record.writes if write.actor == USER and write.key.resource in watched]
    awaited = {write.key for write in user_writes if get_written_object(write)["kind"] in announced}
    problems: dict[str, str] = {}
    ready = set()
    for key, value in _list_custom_objects(record):
        name = normaliser.normalise_name(value)
        condition = _find_ready(value)
        if condition and condition.get("status") in ("True", True):
            ready.add(name)
        elif condition:
            problems[name] = f"it is {evidence.describe_condition(condition)}"
        elif key in awaited:
            problems.setdefault(name, "it has no such condition, although its definition has a column for it")
        elif problem := _explain_unready(value):
            problems[name] = problem
        elif problem is not None:
            ready.add(name)
    for name in sorted(problems.keys() - ready):
        yield make_effect(NEVER_READY, [name], f"{name} never becomes Ready: {problems[name]}", names=[name])


def _find_failed_connection(record: Record) -> Iterator[Effect]:
    """Yield a connection that still fails at the end of a step. Before that, a pod may just not have started."""
    last_change = {
        write.step: position for position, write in enumerate(record.writes, 1) if not only_updates_times(write.old, write.new)
    }
    failures = [entry for entry in record.timeline if entry.kind == "log" and CONNECTION_FAILURE.search(entry.text)]
    # One failure may have several lines, as in a traceback, so only equal lines count together.
    counts = Counter(evidence.drop_numbers(entry.text) for entry in failures)
    final = [entry for entry in failures if entry.position >= last_change.get(entry.step, 0)]
    # An operator that retries more slowly than the patience fails only once in a step.
    active = {write.step for write in record.writes if write.actor == OPERATOR and write.step}
    ends_most_steps = 2 * len(active & {entry.step for entry in final}) > len(active)
    for entry in final:
        if ends_most_steps or counts[evidence.drop_numbers(entry.text)] >= evidence.FAILURES_MIN:
            effect = f"a connection fails again and again: {_quote(entry.text)}; {HOW_TO_CONNECT}"
            yield make_effect(NEVER_CONNECTS, ["connection"], effect)
            return
    for key, value in _list_custom_objects(record):
        if CONNECTION_FAILURE.search(status := json.dumps(value.get("status"))):
            effect = f"the status of {key} reports a failed connection: {_quote(status)}; {HOW_TO_CONNECT}"
            yield make_effect(NEVER_CONNECTS, ["connection"], effect)
            return


def _find_uncalled_webhooks(plan: Plan) -> Iterator[Effect]:
    """Yield a finding if the tests lack webhooks, which would change or reject objects in a real cluster."""
    if plan.container and (names := plan.container.uncalled_webhooks):
        effect = f"the webhooks of other workloads are not called: {shortened(', '.join(names))}"
        yield make_effect(NEVER_CALLED, names, effect)


def _list_custom_objects(record: Record) -> Iterator[tuple[Key, Object]]:
    """Yield the custom objects of each converged state."""
    for state in filter(None, record.states):
        for key, value in state.items():
            if value and evidence.is_custom(value):
                yield key, value


def _list_kinds_with_ready_column(plan: Plan) -> set[str]:
    values = [*(manifest.value for manifest in plan.setup), *(step.value for step in plan.steps if step.verb == "create")]
    return {
        value["spec"]["names"]["kind"]
        for value in values
        if value["kind"] == "CustomResourceDefinition"
        for version in value["spec"]["versions"]
        for column in version.get("additionalPrinterColumns") or ()
        if READY_COLUMN.search(column["jsonPath"])
    }


def _find_ready(value: Object) -> Object | None:
    match value:
        case {"status": {"conditions": [*conditions]}}:
            return next(
                (condition for condition in conditions if isinstance(condition, dict) and condition.get("type") == "Ready"), None
            )
    return None


def _explain_unready(value: Object) -> str | None:
    """Return why `ready`, `phase` or `state` in its status says that an object is not ready: "" if it is, None without these."""
    match value:
        case {"status": {"ready": bool(is_ready)}}:
            return "" if is_ready else "status.ready is false"
        case {"status": {"phase": str(phase)}}:
            return f"status.phase is {phase}" if EARLY_PHASES.fullmatch(phase) else ""
        case {"status": {"state": str(state)}}:
            return f"status.state is {state}" if EARLY_PHASES.fullmatch(state) else ""
    return None


def _quote(text: str) -> str:
    """Return the words around a failure. A structured log has them far from the start of its line."""
    failure = CONNECTION_FAILURE.search(text)
    assert failure
    return shortened(re.split(r'["{]', text[: failure.start()])[-1][-100:] + failure[0])
