"""Opens and checks what a configuration of Talos refers to or contains: its patches, and its inline manifests.

readers/talos.py sees one document at a time, and only notes these. They can be judged once all files have been read.

Unread input is a patch that deletes a setting or replaces its parent, patches that set KubePrism or scheduling on control-plane
nodes for only some nodes, documents that disagree about either, and one of several zones in a patch. So are a `KubeClusterConfig`
with an endpoint, unusual taints in a `KubeNodeConfig`, an authorization webhook, an inline manifest with a webhook for Leases,
Nodes or pods, and a document of an unknown kind. Documents for disks, registries, the network and the like are ignored.
"""

import os
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path

from kubeproof.conformance.outages.inputs import webhooks
from kubeproof.conformance.outages.inputs.parsing import open_text, parse_documents
from kubeproof.conformance.outages.inputs.readers import talos, talos_replacements
from kubeproof.conformance.outages.inputs.readers.facts import Facts
from kubeproof.conformance.outages.inputs.readers.texts import Field, Text
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput


def open_listed(facts: Facts, given: Sequence[Text], limits: Limits) -> Iterator[Text]:
    """Note the patches that talconfig.yaml lists, and yield those that were not given. Raises InvalidInput.

    Such a file is opened only if it lies in or below the folder of talconfig.yaml.
    """
    if not facts.patches:
        return
    known = {os.path.realpath(text.file): text for text in given}
    for file, scope in [*facts.patches]:
        path = os.path.realpath(file)
        is_beside = Path(path).is_relative_to(os.path.realpath(os.path.dirname(scope.source.file)))
        if path not in known and is_beside and os.path.isfile(path):
            known[path] = open_text(file, limits)
            facts.included.append(known[path])
            yield known[path]
        if path in known:
            facts.patch_texts.append((known[path], scope))
        else:
            facts.add_gap("patches", f"the file that {scope.source} names (add it, or give the generated configurations)")


def check_all(facts: Facts, limits: Limits) -> None:
    """Note the patches that discard a setting or reach only some nodes, and the webhooks in inline manifests."""
    talos_replacements.check_all(facts)
    for text, scope in facts.patch_texts:
        if scope.node or scope.group:
            for document in _parse_patch(facts, text, limits):
                talos.check_patch(facts, document, scope)
    for text in facts.inline_webhooks:
        _check_inline_manifest(facts, text, limits)


def _parse_patch(facts: Facts, text: Text, limits: Limits) -> list[Field]:
    """Return the documents of a patch, which may be a template. A patch that cannot be parsed is a gap."""
    for variant in (text, text.mask()):
        with suppress(InvalidInput):
            return [Field(*document, variant) for document in parse_documents(variant, limits)]
    facts.add_gap("patches", f"the patch at {text.locate()}, which is not valid YAML (give the generated configurations)")
    return []


def _check_inline_manifest(facts: Facts, text: Text, limits: Limits) -> None:
    try:
        documents = parse_documents(text, limits)
    except InvalidInput:
        facts.add_gap("webhooks", f"the manifest at {text.locate()}, which mentions a webhook but is not valid YAML")
        return
    for document in documents:
        webhooks.note_inline(facts, Field(*document, text))
