"""Compares the reference's decision about a case with the answer of kube-scheduler's own code."""

from kubeproof.impl.scheduler import configuration
from kubeproof.impl.scheduler.changes import matters, may_help
from kubeproof.impl.scheduler.framework import Change, Code, ObjectInfo, PodInfo, Snapshot, schedule
from kubeproof.impl.scheduler.framework.profile import EXTENSION_POINTS
from kubeproof.impl.scheduler.plugins.volume_binding import VolumeBinding


def list_differences(case, answer, release):
    """Return a line for each fact that differs."""
    facts = _pair_facts(case, answer, release)
    return [f"{name}: the reference has {own}, the release {real}" for name, own, real in facts if own != real]


def _pair_facts(case, answer, release):
    """Yield the name of each fact, with its values in the reference and in the release."""
    configured = configuration.read(case["configuration"]) if "configuration" in case else configuration.DEFAULT
    (profile,) = configured.with_release(release).profiles
    pod = PodInfo(case["pod"])
    gates = [status.reasons[0] for plugin in profile.pre_enqueue if (status := plugin.pre_enqueue(pod))]
    yield "gates", gates, [answer["message"]] if answer["is_gated"] else []
    if not gates:
        decision = schedule(profile, pod, Snapshot.of_lists(case["cluster"]))
        yield "message", decision.message, answer["message"]
        yield from _pair_filters(decision, answer)
        yield from _pair_scores(decision, answer) if decision.node else _pair_preemption(decision, answer)
        if decision.node and answer["binding"]:
            yield from _pair_binding(case, decision, answer["binding"])
    plugins = {plugin.name: plugin for point in EXTENSION_POINTS for plugin in getattr(profile, point)}
    for number, (given, hints) in enumerate(zip(case["changes"], answer["hints"] or (), strict=True)):
        kind = PodInfo if given["resource"] == "pods" else ObjectInfo
        change = Change(given["resource"], *(given[name] and kind(given[name]) for name in ("old", "new")))
        for name, is_retried in hints.items():
            own = matters(change) and may_help(plugins[name], pod, change, release)
            yield f"hint of {name} for {change.resource}, change {number}", own, is_retried


def _pair_filters(decision, answer):
    if decision.node and decision.node == decision.state.pod.nominated_node:
        return  # No other node is tried.
    for name, real in (answer["refused"] or {}).items():
        own = decision.rejected.get(name)
        yield f"rejection by {name}", own and {"by": own.plugin, "code": own.code.value, "reasons": sorted(own.reasons)}, real


def _pair_scores(decision, answer):
    yield "node", _choose(decision.best, answer["node"]), answer["node"]
    for position, node in enumerate(decision.feasible if decision.scores else ()):
        own = {plugin: scores[position] for plugin, scores in decision.scores.items()} | {"total": decision.totals[position]}
        yield f"scores of {node.name}", _omit_zeros(own), _omit_zeros((answer["scores"] or {}).get(node.name, {}))


def _pair_preemption(decision, answer):
    yield "rejecting plugins", sorted(decision.rejected_by), answer["rejected_by"] or []
    result = decision.post_filter
    if result and result.chosen:
        own = {each.node: (["/".join(pod.key) for pod in each.victims], each.violations) for each in result.candidates}
        yield "victims", own, {each["node"]: (each["victims"], each["violations"]) for each in answer["candidates"] or ()}
        yield "nomination", _choose(result.best, answer["nomination"]), answer["nomination"]
    elif result:
        yield "nomination", "" if result.loses_nomination else None, answer["nomination"]


def _pair_binding(case, decision, real):
    state = decision.state
    reserved = VolumeBinding().reserve(state, state.snapshot.nodes[decision.node])
    own = [_summarize_write(info.object) for _, info in reserved]
    yield "reservations", own, [*map(_summarize_write, real["written"])]
    nodes = [] if any(change["resource"] == "nodes" for change in case["meanwhile"]) else case["cluster"]["nodes"]
    snapshot = Snapshot.of_lists(case["cluster"] | {"nodes": nodes})
    for resource, info in reserved:
        snapshot = snapshot.with_object(resource, info)
    for change in case["meanwhile"]:
        info = ObjectInfo(change["new"] or change["old"])
        if change["new"]:
            snapshot = snapshot.with_object(change["resource"], info)
        else:
            snapshot = snapshot.without_object(change["resource"], info.name, info.namespace)
    status = VolumeBinding().pre_bound(snapshot, state.pod, decision.node, reserved)
    yield "wait for volumes", bool(status and status.code is Code.WAIT), real["is_waiting"]
    yield "failure of the binding", bool(status and status.code is Code.ERROR), bool(real["failure"])


def _summarize_write(value):
    return value["metadata"]["name"], value["metadata"].get("annotations"), value["spec"].get("claimRef")


def _choose(equal, real):
    """The release chooses among equally good nodes at random."""
    return real if real in equal else list(equal)


def _omit_zeros(scores):
    return {name: score for name, score in scores.items() if score}
