"""Reads the YAML files of this folder. A *probe* is a plan with fixed faults, which reaches a rare branch of a real component.

A file has `probes` by their names, the `defaults` of their keys, and `templates`: for a kind, the fields that each created object
starts with. Other keys only hold anchors. Beyond the keys of a plan, a probe may have:

- `flags` of the program.
- `needs`: the only controllers of the reference that run with it.
- `nodes: 0`, since the harness's nodes come with a range of IPv4.
- `patience`: the seconds for which a step awaits the rules.
- Short steps, such as `{patch: Deployment web, spec: {replicas: 2}}`. A number in place of the name selects by age, from 0.
- `uid: of KIND NAME` in a step, for the uid that the last such object was given.
- `repeat: N` in a step, whose copies have their number for `$i`, and follow each other without a rest.
- `faults` in a step. At a request they are `KIND VERB RESOURCE [NUMBER]`, such as `reject update jobs.batch/status 2`.
  Otherwise they are `KIND [RESOURCE] [STEPS]`, such as `hold pods 2` or `expire`.
"""

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple, cast

import yaml

from kubeproof.conformance.operators.harness.control_plane.cluster import Cluster
from kubeproof.conformance.operators.harness.inputs import ANY_NAME, AT_REQUESTS, AT_WRITES, Fault, FaultKind, Point, Step
from kubeproof.conformance.operators.plan import Plan, parse_plan
from kubeproof.conformance.operators.plan.steps import MODIFIERS, WRITING
from kubeproof.impl.apiserver.patches.merge import merged
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.strategy import Object

FOLDER = Path(__file__).parent
PATIENCE_S = 3
API_VERSIONS = {kind.name: kind.api_version for kind in KINDS}


class Probe(NamedTuple):
    """A plan, and how it is run."""

    plan: Plan
    faults: tuple[Fault, ...] = ()
    flags: tuple[str, ...] = ()
    needs: tuple[str, ...] | None = None
    patience_s: float = PATIENCE_S


def load_probes() -> dict[str, Object]:
    """Return the document of each FILE/NAME, with its defaults and without short steps."""
    documents = {}
    for path in sorted(FOLDER.glob("*.yaml")):
        file = yaml.load(path.read_text(), getattr(yaml, "CSafeLoader", yaml.SafeLoader))
        for name, probe in file["probes"].items():
            steps = [_expand_step(step, file.get("templates", {})) for given in probe["steps"] for step in _repeat(given)]
            documents[f"{path.stem}/{name}"] = file.get("defaults", {}) | probe | {"steps": steps}
    return documents


def parse_probe(name: str, document: Object) -> Probe:
    """Check a document. Raises InvalidInput."""
    steps = [dict(step) for step in document["steps"]]
    faults = [_parse_fault(text, number) for number, step in enumerate(steps, 1) for text in step.pop("faults", ())]
    plan = {key: value for key, value in document.items() if key not in ("flags", "needs", "patience")} | {"steps": steps}
    needs = tuple(document["needs"]) if "needs" in document else None
    flags = tuple(document.get("flags", ()))
    parsed = parse_plan(plan | {"nodes": document["nodes"] or 1}, name)._replace(nodes=document["nodes"])
    return Probe(parsed, tuple(faults), flags, needs, document.get("patience", PATIENCE_S))


def fill_uids(step: Step, cluster: Cluster) -> Step:
    """Return a step with the uids to which it refers."""
    values = [*(write.old for write in cluster.writes if write.old), *cluster.objects.values()]
    uids = {f"of {value['kind']} {value['metadata']['name']}": value["metadata"]["uid"] for value in values}
    return step._replace(value=json.loads(re.sub(r'(?<=uid": ")of [^"]+', lambda found: uids[found[0]], json.dumps(step.value))))


def _repeat(step: Object) -> Iterator[Object]:
    count = step.get("repeat", 1)
    text = json.dumps({key: value for key, value in step.items() if key != "repeat"})
    for number in range(1, count + 1):
        yield json.loads(re.sub(r'"\$i"|\$i', str(number), text)) | ({"rest": False} if number < count else {})


def _expand_step(step: Object, templates: Object) -> Object:
    verb = next((verb for verb in WRITING if isinstance(step.get(verb), str)), None)
    if verb is None:
        return step
    kind, name = step[verb].split()
    expanded = {key: value for key, value in step.items() if key in (*MODIFIERS, "faults")}
    fields = {key: value for key, value in step.items() if key not in (verb, *expanded)}
    if verb == "create":
        fields = merged(templates.get(kind, {}), fields)
    if name.isdecimal():
        expanded["select"] = step.get("select", {}) | {"index": int(name)}
    else:
        fields["metadata"] = fields.get("metadata", {}) | {"name": name}
    return expanded | {verb: {"apiVersion": API_VERSIONS.get(kind), "kind": kind} | fields}


def _parse_fault(text: str, step: int) -> Fault:
    words = text.split()
    kind = cast(FaultKind, words.pop(0))
    number = int(words.pop()) if words and words[-1].isdecimal() else 1
    if kind in (*AT_WRITES, *AT_REQUESTS):
        verb, resource = words
        return Fault(kind, step, Point(step, verb, resource, ANY_NAME, number), span=2 if kind == "next-step" else 1)
    return Fault(kind, step, resource="".join(words), span=number)
