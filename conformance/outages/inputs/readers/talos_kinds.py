"""Tells which of the documents of Talos that talos.py does not read could change a failover. Each of these is a gap.

The kinds are those of pkg/machinery/config/types in siderolabs/talos at ad8823176. Most releases add some, so one that is not
listed here is a gap, too.
"""

import re

from kubeproof.conformance.outages.inputs.readers import registration
from kubeproof.conformance.outages.inputs.readers.facts import TAINTS, Facts, Machine
from kubeproof.conformance.outages.inputs.readers.kubeadm import USUAL_TAINT
from kubeproof.conformance.outages.inputs.readers.texts import Field

IRRELEVANT = {
    "disks": r"\w*Volume(Group)?|Filesystem(Scrub|Trim)|RAIDArray|Zswap",
    "images and their runtime": r"Registry(Auth|Mirror|TLS)|Image(Cache|Verification)|CRI(BaseRuntimeSpec|Customization)",
    "the operating system": r"TimeSync|WatchdogTimer|KernelModule|Sysctl|Sysfs|UdevRules|PCIDriverRebind|OOM|EtcFile"
    r"|SecurityProfile|UnattendedInstall|EventSink|KmsgLog|SideroLink|Discovery(Identity|Service)",
    "the network, which is assumed to work until it fails": r"(Dummy)?Link|LinkAlias|Bond|Bridge|VLAN|VRF|Veth|Wireguard|Ethernet"
    r"|DHCPv[46]|BlackholeRoute|RoutingRule|Network(Rule|DefaultAction)|(HTTP|TCP)Probe|KubeSpan(Endpoints)?"
    r"|Kube(Network|FlannelCNI|Proxy|CoreDNS)",
    "names and addresses, since an endpoint that no file resolves is a gap already": r"Hostname|Resolver|StaticHost|BGPInstance",
    "credentials and permissions": r"TrustedRoots|Kube(APIServerCA|AggregatorCA|ServiceAccount|AdmissionControl"
    r"|AuditPolicy|EtcdEncryption|CredentialProvider|TalosAPIAccess)",
}
"""The kinds that cannot change a failover, without the suffix `Config`, by what they are about."""
WITH_PROGRAM = re.compile(r"(Kube(StaticPod|InlineManifest|ExternalManifest)|Container|ExtensionService)Config")
"""These matter only if their program provides the endpoint."""
ROLE = USUAL_TAINT.partition(":")[0]


def is_talos(document: Field) -> bool:
    """Whether a document with a kind is evidently of Talos. An object of Kubernetes has a group or `metadata`."""
    is_bare = document.get("apiVersion").text == "v1alpha1" and {"metadata", "spec"}.isdisjoint(document.list_keys())
    return is_bare and bool(re.fullmatch(r"\w{1,60}Config", document.get("kind").text))


def note_unread(facts: Facts, document: Field) -> bool:
    """Note the gaps of a document of Talos, and return whether it is about the control plane."""
    kind = document.get("kind").text
    if kind == "KubeNodeConfig":
        _note_node(facts, document)
        return True
    effect = _find_effect(kind, document)
    if effect:
        facts.add_gap(kind, f"the {kind} at {document.source}, which {effect}", document.source)
    return note_webhooks(facts, document.get("manifest")) or bool(effect)


def note_webhooks(facts: Facts, manifest: Field) -> bool:
    """Keep an inline manifest if it may configure a webhook, and return whether it may."""
    may_have_webhook = "WebhookConfiguration" in manifest.text
    if may_have_webhook:
        facts.inline_webhooks.append(manifest.open())
    return may_have_webhook


def _find_effect(kind: str, document: Field) -> str:
    """Return how a document may change a failover, or "" if it cannot."""
    if kind == "KubeClusterConfig":
        is_only_name = {*document.list_keys()} <= {"apiVersion", "kind", "clusterName"}
        return "" if is_only_name else "decides the endpoint (write `endpoint` and `node-endpoint`)"
    if kind == "KubeAuthorizerConfig":
        return "makes requests wait for a webhook" if document.get("webhook") else ""
    if WITH_PROGRAM.fullmatch(kind):
        return "runs kube-vip (give its manifest as a file)" if re.search("kube-vip(?!-cloud)", document.text) else ""
    if any(re.fullmatch(f"({pattern})Config", kind) for pattern in IRRELEVANT.values()):
        return ""
    return "is of a kind of Talos that kubeproof does not know"


def _note_node(facts: Facts, document: Field) -> None:
    """The document names no machine. So all in which it differs from a generated one is a gap for the placement of pods."""
    labels = document.get("labels")
    taints = {text for text, _ in registration.list_mapped_taints(document.get("taints"))}
    lasting = {text for text in taints if not registration.HARMLESS.fullmatch(text)}
    usual = {USUAL_TAINT} if ROLE in labels.list_keys() else set()
    is_unregistered = document.get("skipNodeRegistration").text not in ("", "false")
    if lasting != usual or is_unregistered:
        advice = "add your Nodes to `from`; or write the `taints` of `machines`, and `ignore: [taints]`"
        facts.add_gap(TAINTS, f"which nodes take pods with the KubeNodeConfig at {document.source} ({advice})")
    machine = Machine("", document.source)
    registration.add_mapped_labels(facts, machine, labels)
    registration.note_unplaced_zone(facts, machine, labels)
