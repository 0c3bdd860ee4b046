"""Finds the JSON patches of Talos that discard a setting, by putting another value in the place of one of its parents.

talos.py reads an operation as the document that it adds, so all other documents still count. That is right unless the
operation displaces a part of them.
"""

import re
from collections.abc import Iterator, Sequence

from kubeproof.conformance.outages.inputs.flags import is_decisive
from kubeproof.conformance.outages.inputs.readers.facts import KUBELET_FLAGS, Facts, Replacement
from kubeproof.conformance.outages.inputs.readers.texts import Field

SETTING = re.compile(
    r"/(kubePrism|nodeTaints|registerWithTaints|controlPlane|scheduler/config|featureGates)/|/env/(ETCD_|KUBE_FEATURE_|\w*HTTP2)"
    r"|/(vip/ip|zone|register-with-taints|node-labels|allowScheduling\w+)$"
)
GENERATED = "/machine/features/kubePrism/enabled"
"""A generated configuration has this setting, although talconfig.yaml does not show it."""


def note_settings(facts: Facts, document: Field) -> None:
    """Note the settings of a machine configuration that could change a failover."""
    facts.replaceable |= {*_list_settings(document)}


def note_operations(facts: Facts, additions: Sequence[tuple[Field, Field]]) -> None:
    """Note each `add` and `replace` of one patch, which comes with the document that it adds."""
    kept: frozenset[str] = frozenset()
    for operation, added in reversed(additions):
        kept = kept.union(_list_settings(added))
        path = operation.get("path").text
        is_insertion = operation.get("op").text == "add" and re.search(r"/(-|\d+)$", path)
        if not is_insertion:
            path = re.sub(r"/\d+(?=/|$)", "", path).replace("~1", "/")
            facts.replacements.append(Replacement(path, kept, operation.source))


def check_all(facts: Facts) -> None:
    """Note a gap for each operation that may discard a setting. No file shows in which order patches are applied."""
    settings = {GENERATED, *facts.replaceable}
    for path, kept, source in facts.replacements:
        if any(f"{setting}/".startswith(f"{path}/") for setting in settings - kept):
            facts.add_gap("patches", f"the operation at {source}, which may discard a setting (give the patched configuration)")


def _list_settings(document: Field) -> Iterator[str]:
    """Yield paths without the indexes of lists. A virtual address is part of its path, since a new one overrides no other."""
    for part in document.walk():
        if isinstance(part.value, dict | list) or part.value is None:
            continue
        path = "".join(f"/{key}" for key in part.keys[len(document.keys) :] if not isinstance(key, int))
        parent, _, name = path.rpartition("/")
        if parent.startswith("/machine/kubelet/extra"):
            is_flag = bool(KUBELET_FLAGS.fullmatch(name))
        else:
            is_flag = parent.endswith("/extraArgs") and is_decisive(name, part.text)
        if is_flag or SETTING.search(path):
            yield f"{path}/{part.text}" if parent.endswith("/vip") else path
