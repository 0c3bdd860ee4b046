"""Words a finding as an issue for kubernetes/kubernetes, under the headings of that project's template for bugs.

Its reader has no kubeproof. So a finding without a fault has a recipe for kubectl, and error messages are quoted in full.
"""

import json
import re
import shlex
from collections.abc import Iterable, Iterator

import yaml

from kubeproof.conformance.conform.generated.plan import GeneratedPlan
from kubeproof.conformance.conform.generated.runner import Run
from kubeproof.conformance.operators.harness.inputs import Step
from kubeproof.conformance.run.results.details.campaign import FailureGroup
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, labels, name
from kubeproof.conformance.systems.kubernetes.rules.checker import load_all_rules

LOGGED_ERROR = re.compile(r'[EF]\d{4} |panic|\{.*"err":')
"""The start of an error in klog's text and in its JSON."""
STAND_INS = {
    '"app': "`app` runs, and is ready",
    '"pause': "`pause` runs, and is ready",
    '"unready': "`unready` runs, and is never ready",
    '"pending': "`pending` never starts",
    '"stays': "`stays` ignores SIGTERM",
    '"done': "`done` exits with 0",
    '"fails"': "`fails` exits with 1",
    '"fails-0': "`fails-0` exits with 1 for the index 0, and otherwise with 0",
}


def format_plan(plan: GeneratedPlan) -> str:
    """Return the text of a plan's file."""
    unshared = json.loads(json.dumps(plan.write_document()))  # YAML would have anchors for the grammar's constants.
    return yaml.safe_dump(unshared, sort_keys=False, default_flow_style=None, width=120)


def write_report(run: Run, group: FailureGroup, program: str, baseline: str | None = None) -> str:
    """Return the Markdown of an issue. `program` and `baseline` are names with versions."""
    rule = load_all_rules().get(group.property)
    expected = f"{rule.sentence} {rule.reason} See {rule.source}" if rule else f"That `{group.property}` holds."
    timeline = run.record.timeline
    errors = [
        entry.text for entry in timeline if entry.kind == "error" or (entry.kind == "log" and LOGGED_ERROR.match(entry.text))
    ]
    parts = [f"# {program} violates `{group.property}`", "## What happened?", _fence("text", [group.effect, *group.also])]
    parts += ["The steps, with the writes of the component:", _fence("text", group.writes)]
    if errors:
        parts += ["The errors that it got or logged:", _fence("text", dict.fromkeys(map(run.record.conceal, errors)))]
    parts += ["## What did you expect to happen?", expected, "## How can we reproduce it?"]
    if group.fault:
        parts.append(f"Besides the steps, it needs this: {group.fault}.")
    else:
        parts += [_describe_cluster(run), _fence("sh", list_commands(run))]
    parts += ["With kubeproof, this command runs the plan below:", _fence("sh", [group.replay])]
    parts += [_fence("yaml", format_plan(run.plan).splitlines()), "## Kubernetes version"]
    parts.append(f"{program}, with the API server, the kubelets and the other components of kubeproof's reference.")
    if baseline:
        parts.append(f"The baseline, {baseline}, has not shown it.")
    return "\n\n".join(parts) + "\n"


def list_commands(run: Run) -> Iterator[str]:
    """Yield the lines of a shell script that applies the setup of a plan, and takes its steps."""
    for manifest in run.operator.setup:
        yield from _list_commands(Step("apply", manifest.value))
    for step in run.operator.steps:
        yield from _list_commands(step)
        if not step.rests:
            yield "# Go on before the cluster has reacted."


def _describe_cluster(run: Run) -> str:
    steps = json.dumps([step.value for step in run.operator.steps])
    nodes = ", ".join(f"`node-{number + 1}`" for number in range(run.plan.nodes))
    text = f"Use a disposable cluster with the nodes {nodes}, of 4 processors each. Let it converge after each command."
    if images := [meaning for start, meaning in STAND_INS.items() if f'"image": {start}' in steps]:
        text += f" Replace the images by real ones: {'; '.join(images)}."
    if "kubeproof.io/" in steps:
        text += " An annotation `kubeproof.io/...` says what the container must do from then on."
    return text


def _list_commands(step: Step) -> Iterator[str]:
    value = step.value
    if step.verb == "wait":
        yield f"sleep {value['seconds']:g}"
        return
    kind = value["kind"].lower()
    metadata = value["metadata"]
    target = '"$name"' if step.select else name(value)
    if step.select:
        path = f"{{.items[{step.select.position}].metadata.name}}"
        yield f"name=$(kubectl get {kind} --sort-by=.metadata.creationTimestamp -o jsonpath='{path}')"
    if metadata.get("namespace", "default") != "default":
        target += f" --namespace={metadata['namespace']}"
    match step.verb:
        case "create":
            yield f"echo {_quote(value)} | kubectl create -f -"
        case "apply":
            whole = {key: child for key, child in value.items() if key != "subresource"}
            flag = f" --subresource={value['subresource']}" if "subresource" in value else ""
            yield f"echo {_quote(whole)} | kubectl apply --server-side --force-conflicts{flag} -f -"
        case "patch":
            fields = {key: child for key, child in value.items() if key not in ("apiVersion", "kind", "metadata", "status")}
            if changed := {key: child for key, child in metadata.items() if key not in ("name", "namespace")}:
                fields["metadata"] = changed
            if fields:
                yield f"kubectl patch {kind} {target} --type=merge -p {_quote(fields)}"
            if "status" in value:
                yield f"kubectl patch {kind} {target} --type=merge --subresource=status -p {_quote({'status': value['status']})}"
        case "delete":
            yield f"kubectl delete {kind} {target} --wait=false --cascade={value.get('propagationPolicy', 'Background').lower()}"
        case "lose-pod":
            yield f"kubectl delete pod {target} --wait=false --force --grace-period=0"
        case "evict":
            eviction = _quote({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "%s"}})
            yield f"printf {eviction} {target} | kubectl create --raw /api/v1/namespaces/default/pods/{target}/eviction -f -"
        case "lose-node":
            yield f"# Stop the kubelet of {target}. Unless this is about the node controller, also delete the Node."
        case "revive-node":
            yield f"# Start the kubelet of {target} again."
        case "add-node":
            yield f"# Add the node {target} with the labels {json.dumps(labels(value))}."


def _quote(value: Object) -> str:
    return shlex.quote(json.dumps(value))


def _fence(language: str, lines: Iterable[str]) -> str:
    """Return a block of code that no line of a log can end."""
    text = "\n".join(lines)
    fence = "`" * max([3, *(len(ticks) + 1 for ticks in re.findall("`+", text))])
    return f"{fence}{language}\n{text}\n{fence}"
