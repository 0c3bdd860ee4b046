"""Finds the Services that ask kube-vip for the address of the control plane.

kube-vip elects the holder of a Service's address apart from that of the control plane. So two nodes may announce the address,
and a node that loses one of the two Leases removes it although it still holds the other. The table times only one election.
"""

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress

from kubeproof.conformance.outages.inputs.parsing import parse_documents
from kubeproof.conformance.outages.inputs.readers.addresses import is_ip, parse_host
from kubeproof.conformance.outages.inputs.readers.facts import Facts, ServiceAddress
from kubeproof.conformance.outages.inputs.readers.texts import Field, Text
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest, unpack_objects

CLASSES = ("", "kube-vip.io/kube-vip-class")
REQUEST = re.compile(r"""^[ \t]*["']?(?:loadBalancerIP|kube-vip\.io/loadbalancerIPs)["']?: *["']?([\w.:, ]+)""")
"""The line with which the values of a chart ask for addresses. Charts pass it on to their Service under the same name."""
NO_VALUES = re.compile(r"\bkind: *Service\b|loadBalancerClass: *[\"']?(?!kube-vip)\w|kube-vip\.io/(ignore|leaseName)")
"""A file with a Service is read as objects. With the other keys, the Service may need no Lease of its own."""


def read_all(facts: Facts, texts: Sequence[Text], workloads: Sequence[Manifest], limits: Limits) -> None:
    """Note each such Service, also among the manifests of a repository that are not timed. Raises LimitReached."""
    virtual = [address for provider in (*facts.elected, *facts.routers) for address in provider.addresses]
    hosts = {*filter(is_ip, [*virtual, *[address.text for address in facts.api_addresses]])}
    mentioning = [
        text for text in texts if any(host in text.content for host in hosts) and "loadbalancer" in text.content.lower()
    ]
    for manifest in (*workloads, *[manifest for text in mentioning for manifest in _list_objects(text, limits)]):
        if manifest.value["kind"] != "Service":
            continue
        request = _find_request(Field(*manifest, Text(manifest.origin.file, "")), {provider.lease for provider in facts.elected})
        if not request:
            continue
        for host in map(parse_host, request.text.replace(" ", "").split(",")):
            if host in hosts:
                facts.service_addresses.append(ServiceAddress(f"Service {manifest.name}", host, request.source))
    if not facts.service_addresses:  # Otherwise the chart may have been rendered.
        facts.service_addresses += [found for text in mentioning for found in _read_values(text) if found.host in hosts]


def _read_values(text: Text) -> Iterator[ServiceAddress]:
    """Yield the addresses in the values of a chart, which may be within a HelmRelease or the like."""
    if NO_VALUES.search(text.content):
        return
    for number, line in enumerate(text.lines, 1):
        if request := REQUEST.match(line):
            for host in request[1].replace(",", " ").split():
                yield ServiceAddress("the Service of a chart", parse_host(host), text.locate(number))


def _list_objects(text: Text, limits: Limits) -> Iterator[Manifest]:
    with suppress(InvalidInput):  # It may be any file of a repository.
        for document in parse_documents(text.mask(), limits):
            yield from unpack_objects(document)


def _find_request(service: Field, leases: set[str]) -> Field | None:
    """Return the field with the addresses for which a Service needs a Lease of its own."""
    spec = service.get("spec")
    annotations = service.get("metadata", "annotations")
    if spec.get("type").text != "LoadBalancer" or spec.get("loadBalancerClass").text not in CLASSES:
        return None
    lease = annotations.get("kube-vip.io/leaseName").text
    if annotations.get("kube-vip.io/ignore").text == "true" or (lease and lease.rpartition("/")[2] in leases):
        return None
    return annotations.get("kube-vip.io/loadbalancerIPs") or spec.get("loadBalancerIP")
