"""Reads the taints and labels with which an installer registers a node. They decide which nodes can take a pod.

A taint that is removed when the node has started, such as `node.cilium.io/agent-not-ready`, is ignored.
"""

import re
from collections.abc import Iterable, Mapping

from kubeproof.conformance.outages.inputs.readers.addresses import is_name
from kubeproof.conformance.outages.inputs.readers.facts import TAINTS, Facts, Machine, Registration
from kubeproof.conformance.outages.inputs.readers.texts import Field, has_variable
from kubeproof.conformance.outages.inputs.records import Setting
from kubeproof.conformance.systems.kubernetes.objects import fields

TAINT = re.compile(r"([\w./-]{1,317})(?:=([\w.-]{0,63}))?:(NoSchedule|PreferNoSchedule|NoExecute)", re.ASCII)
"""A taint as `kubectl taint` takes it, with its key, its value and its effect."""
HARMLESS = re.compile(r".*/(agent-not-ready|uninitialized|unregistered)[=:].*|.*:PreferNoSchedule")
"""A network plugin, a cloud provider or an autoscaler removes the first three once a node has started."""


def register(facts: Facts, machine: Machine, taints: Iterable[Setting], *, replaces_default: bool = False) -> None:
    """Note all taints that one file gives to a machine, even if there are none."""
    kept = {}
    for text, source in taints:
        if not TAINT.fullmatch(text):
            facts.add_gap(TAINTS, f"the taint at {source}, which is a variable or lacks the form KEY=VALUE:EFFECT")
        elif not HARMLESS.fullmatch(text):
            kept[text] = source
    source = next(iter(kept.values()), machine.source)
    facts.registrations.append(Registration(machine, frozenset(kept), source, replaces_default))


def list_taints(entries: Field) -> list[Setting]:
    """Read a list of taints that are written as in a Node."""
    return [
        _join(entry.get("key").text, f"{entry.get('value').text}:{entry.get('effect').text}", entry)
        for entry in entries.list_items()
    ]


def list_mapped_taints(mapping: Field) -> list[Setting]:
    """Read the mapping of Talos, from each key to `VALUE:EFFECT` or to `EFFECT`."""
    return [_join(key, mapping.get(key).text, mapping.get(key)) for key in mapping.list_keys()]


def _join(key: str, rest: str, entry: Field) -> Setting:
    value, _, effect = rest.rpartition(":")
    return Setting(f"{key}={value}:{effect}" if value else f"{key}:{effect}", entry.source)


def split_lists(options: Iterable[Setting]) -> list[Setting]:
    """Return the entries of some options, each of which may be a list with commas."""
    return [Setting(entry.strip(), source) for text, source in options for entry in text.split(",") if entry.strip()]


def read_kubelet_flags(facts: Facts, machine: Machine, flags: Mapping[str, Setting]) -> list[Setting]:
    """Note the labels among the flags of a kubelet, and return its taints."""
    add_labels(facts, machine, split_lists([flags["node-labels"]] if "node-labels" in flags else []))
    return split_lists([flags["register-with-taints"]] if "register-with-taints" in flags else [])


def add_mapped_labels(facts: Facts, machine: Machine, mapping: Field) -> None:
    """Note the labels in a mapping from each key to its value."""
    add_labels(
        facts, machine, [Setting(f"{key}={mapping.get(key).text}", mapping.get(key).source) for key in mapping.list_keys()]
    )


def note_unplaced_zone(facts: Facts, machine: Machine, labels: Field) -> None:
    """Note the zone of a document that is for no particular machine. Among its `labels`, it may be a variable."""
    label = labels.get(fields.ZONE)
    if zone := machine.zone or label.text:
        facts.unplaced_zones.setdefault(zone, label.source if label else machine.source)


def add_labels(facts: Facts, machine: Machine, labels: Iterable[Setting]) -> None:
    """Note labels of the form KEY=VALUE. That of the zone places the machine."""
    for text, source in labels:
        key, _, value = text.partition("=")
        if key == fields.ZONE and is_name(value) and not has_variable(value):
            machine.zone = value
        elif key != fields.ZONE:
            facts.node_labels.setdefault(key, source)
