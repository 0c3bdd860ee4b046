"""Decides the version of each process: that of the description, else that of its pod or its Node.

Each process gets the default timers of its own version, while the placement of pods and the hazards are those of `release`. If
`release` differs from a dump, it replaces the dump's versions only if its whole control plane runs one version.
"""

from kubeproof.conformance.outages.inputs.merging.machines import Inventory
from kubeproof.conformance.outages.inputs.readers.facts import Facts, Tree, Value
from kubeproof.conformance.outages.inputs.records import SERVING
from kubeproof.conformance.outages.inputs.versions import UNKNOWN, VERSIONED, Version, list_version_keys, parse_minor
from kubeproof.conformance.run.text.english import join_with_and


def find_reported_version(facts: Facts) -> Value | None:
    """Return the oldest version in the control plane, since a cluster can rely only on what that version has.

    If the files show no such process, an installer's version counts, or else that of the latest kubelet.
    """
    if servers := _list_servers(facts):
        return min(servers, key=lambda version: parse_minor(version.content))
    first: Value | None = facts.keys.get("release")
    if first in facts.versions.values():
        return max(facts.versions.values(), key=lambda version: parse_minor(version.content))
    return first


def merge_versions(inventory: Inventory, facts: Facts, stated: Tree, version: Version) -> Tree:
    """Return the key `versions` of the long form, which has the processes that do not run `release`."""
    written = stated.get("versions", {})
    minors = sorted({parse_minor(found.content) for found in facts.versions.values()})
    if len(minors) < 2:
        return dict(written)
    of_servers = {parse_minor(found.content) for found in _list_servers(facts)}
    if "release" in stated and len(of_servers) == 1 and version.minor not in of_servers:
        labels = join_with_and([f"1.{minor}" for minor in minors])
        facts.assumptions.append(f"the cluster runs {version.label}, as {stated['release'].source} says, instead of {labels}")
        return dict(written)
    merged = {}
    for component in VERSIONED:
        for machine in inventory.list_running(component):
            keys = list_version_keys(machine.name, component)
            if any(key in written for key in keys):
                continue
            found = _find_version(facts, machine.name, component)
            if found is None:
                merged[keys[0]] = Value(UNKNOWN, machine.source)
            elif parse_minor(found.content) != version.minor:
                merged[keys[0]] = found
    return merged | dict(written)


def _list_servers(facts: Facts) -> list[Value]:
    return [version for (_, component), version in facts.versions.items() if component in SERVING]


def _find_version(facts: Facts, host: str, component: str) -> Value | None:
    return facts.versions.get((host, component)) or facts.versions.get(("", component))
