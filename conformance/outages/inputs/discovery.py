"""Gives each file and document of the input to its reader, and accounts for those that have none.

Kinds are recognised by content, since most of these files are called config.yaml. What no reader takes is a workload, is named as
having no effect, or is a gap. Of the files in a folder, only those that folders.py chooses are read together.
"""

import os
import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from glob import glob
from pathlib import Path

from kubeproof.conformance.outages.inputs import talos_patches
from kubeproof.conformance.outages.inputs.parsing import open_text, parse_documents
from kubeproof.conformance.outages.inputs.readers import (
    authentication,
    clients,
    cluster_api,
    cluster_class,
    dumps,
    haproxy,
    installers,
    k3s,
    keepalived,
    keywords,
    kube_vip,
    kubeadm,
    members,
    talos,
    talos_kinds,
)
from kubeproof.conformance.outages.inputs.readers.facts import Facts, name_program
from kubeproof.conformance.outages.inputs.readers.texts import Field, Text
from kubeproof.conformance.outages.inputs.records import ETCD, KUBE_PROXY, SERVING, Source
from kubeproof.conformance.run.disk.outputs import is_output, walk_input_folders
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import SeveralFiles, read_text
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.invisible import REPLACE_IT, has_no_break_space
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Decoder
from kubeproof.conformance.systems.kubernetes.inputs.decoding.ownership import has_pods
from kubeproof.conformance.systems.kubernetes.inputs.decoding.versions import is_custom
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Document
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import BY_RESOURCE, SUFFIXES, Manifest, unpack_objects

OBJECT = re.compile(r'^(?:- )?(?:apiVersion|kind|machine|cluster):|"apiVersion"', re.MULTILINE)
"""A file with this is YAML, although it may hold a haproxy.cfg."""
NO_CONFIGURATION = re.compile(
    r"\.(md|log|crt|key|pem|pub|csr|png|svg|jpe?g|gif|ico|pdf|woff2?|ttf|jar|rpm|deb|iso)$|(logs\.txt|LICENSE|README)$"
)
"""The files of a folder that are not even opened."""
HIDDEN = re.compile(r"\.(?!env)")
"""A script may take its settings from .env."""
LARGE_BYTES = 1 << 20
COMPRESSED = (".gz", ".bz2", ".xz", ".zst")
FIRST_WORD = re.compile(r"^[ \t]*([^\s#!][^\s{]*)", re.MULTILINE)
NO_OBJECT = re.compile(r"v1alpha1$|(kubeadm|audit|\w+\.config)\.k8s\.io/")
"""The documents of Talos and the configurations of components have kinds, but no API server takes them."""
EMBEDDED = {"kubeadm-config": "ClusterConfiguration", "kubelet-config": "kubelet"}
"""The ConfigMaps in which kubeadm keeps configurations, with their keys."""
TELLING_DATA = re.compile(r"(?:^|\r)[ \t]*(?:server\s[^\r\n]*:6443\b|vrrp_instance\s)", re.MULTILINE)


def open_texts(path: str, limits: Limits) -> Iterator[Text]:
    """Read a file, or those of a folder. Raises InvalidInput."""
    if path == "-" or not os.path.isdir(path):
        text = open_text(path, limits)
        if not text.content.strip():
            raise InvalidInput(path, None, "expected the files of a control plane, got an empty file")
        yield text
        return

    def fail(error: OSError) -> None:
        raise InvalidInput(error.filename, None, f"cannot be read: {error.strerror}")

    files = []
    for folder, inner, names in walk_input_folders(path, onerror=fail):
        inner[:] = sorted(name for name in inner if not name.startswith("."))
        files += [os.path.join(folder, name) for name in sorted(names) if not HIDDEN.match(name)]
    files = [file for file in files if NO_CONFIGURATION.search(file) or not is_output(Path(file))]
    if not files:
        raise InvalidInput(path, None, "expected the files of a control plane, got an empty folder")
    for file in files:
        content = ""
        if os.path.isfile(file) and not NO_CONFIGURATION.search(file) and not _is_program(file):
            with suppress(SeveralFiles):  # An archive, such as a chart.
                content = read_text(file, limits).decode(errors="surrogateescape")
        yield Text(file, content, folder=path)


def _is_program(file: str) -> bool:
    """Whether a file is large and binary, as a program or an image is. A dump may be in UTF-16, or compressed."""
    if os.path.getsize(file) < LARGE_BYTES or file.endswith(COMPRESSED):
        return False
    with suppress(OSError), open(file, "rb") as stream:
        return b"\0\0\0\0" in stream.read(4096)
    return False


def is_balancer_file(text: Text) -> bool:
    """Whether a text is a file of HAProxy or keepalived."""
    if OBJECT.search(text.content):
        return False
    return bool(haproxy.PROXY.search(text.content) or keepalived.SIGN.search(text.content))


def discover(texts: Sequence[Text], limits: Limits, others: Sequence[Text] = ()) -> Facts:
    """Read the files of one cluster. They may refer to `others`, which no reader takes. Raises InvalidInput."""
    paths = dict.fromkeys(text.folder or text.file for text in (*texts, *others))
    discovery = _Discovery(Facts(paths=[*paths]), limits)
    for text in texts:
        discovery.read(text)
    for patch in talos_patches.open_listed(discovery.facts, [*texts, *others], limits):
        discovery.read(patch)
    while discovery.facts.embedded:
        discovery.read(discovery.facts.embedded.pop(0), is_embedded=True)
    return discovery.finish(others)


def read_alone(facts: Facts, text: Text, limits: Limits) -> None:
    """Note what one file says without any other. Raises InvalidInput, and then leaves what was read until then."""
    discovery = _Discovery(facts, limits)
    discovery.read(text)
    keepalived.read_all(facts, discovery.of_keepalived, {})


def list_misplaced(paths: Sequence[str], workloads: Iterable[Manifest], facts: Facts, limits: Limits) -> Iterator[str]:
    """Yield the objects and files that describe the control plane, but were given only as workloads. Raises InvalidInput."""
    known = {os.path.realpath(source.file) for source in facts.recognised}
    for manifest in workloads:
        document = Field(*manifest, Text(manifest.origin.file, ""))
        if _describes_plane(document) and os.path.realpath(manifest.origin.file) not in known:
            yield f"the {manifest.value['kind']} at {document.source}, which describes the control plane (name it in `from`)"
    # The reader of workloads rejects a file without objects, but skips it in a folder.
    for folder in filter(os.path.isdir, paths):
        for name in sorted(glob("**", root_dir=folder, recursive=True)):
            file = os.path.join(folder, name)
            if os.path.realpath(file) not in known and _configures_plane(file, limits):
                yield f"{file}, which describes the control plane (name it in `from`)"


def _configures_plane(file: str, limits: Limits) -> bool:
    """Whether a file without objects is surely about a control plane. An application may have a HAProxy of its own."""
    if os.path.isfile(file) and file.endswith((".cfg", ".conf", ".txt", *SUFFIXES)):
        with suppress(InvalidInput):
            text = open_text(file, limits)
            if not OBJECT.search(text.content):
                facts = discover([text], limits)
                return bool(facts.has_local_etcd or facts.elected or facts.member_lists or TELLING_DATA.search(text.content))
    return False


def _describes_plane(document: Field) -> bool:
    facts = Facts()
    if kube_vip.read(facts, document):
        return bool(facts.elected or facts.gaps)  # It may serve only Services.
    if dumps.find_component(document) or _list_embedded(document):
        return True
    if any(read(facts, document) for read in (kubeadm.read, talos.read, cluster_api.read)):
        return True
    return installers.read_object(facts, document, is_custom=False)


def _list_embedded(document: Field) -> list[Text]:
    """Return the configurations in the data of a ConfigMap."""
    data = document.get("data")
    known = EMBEDDED.get(document.get("metadata", "name").text)
    return [data.get(key).open() for key in data.list_keys() if key == known or TELLING_DATA.search(data.get(key).text)]


class _Discovery:
    """Reads one file after the other, and keeps those that must be read together."""

    def __init__(self, facts: Facts, limits: Limits) -> None:
        self.facts = facts
        self._limits = limits
        self._decoder = Decoder(("nodes", "pods"), is_strict=False)
        self._nodes: list[Field] = []
        self._pods: list[Field] = []
        self._of_cluster_api: list[Field] = []
        self.of_keepalived: list[Text] = []
        self._unknown: dict[Source, Text] = {}
        self._without_effect: dict[str, Source] = {}

    def read(self, text: Text, *, is_embedded: bool = False) -> None:
        self._limits.check()
        has_objects = bool(OBJECT.search(text.content))
        if not has_objects and self._read_plain(text):
            self.facts.recognised.append(text.locate())
            return
        try:
            documents = parse_documents(text, self._limits)
        except InvalidInput:
            if self._read_template(text, is_embedded):
                return
            if not (is_embedded or (text.folder and text.is_template)) and (has_objects or text.file.endswith(SUFFIXES)):
                raise
            self._unknown[text.locate()] = text
            return
        if not documents:
            self._without_effect[text.file] = Source(text.file)
        for document in documents:
            self._read_document(Field(*document, text), is_embedded)

    def finish(self, others: Sequence[Text]) -> Facts:
        facts = self.facts
        self._drop_companions()
        dumps.read_all(facts, self._nodes, self._pods)
        cluster_api.check_references(facts, self._of_cluster_api)
        cluster_class.check_all(facts, self._of_cluster_api, self._limits)
        talos_patches.check_all(facts, self._limits)
        scripts = {os.path.basename(text.file).removesuffix(".j2"): text for text in (*others, *self._unknown.values())}
        keepalived.read_all(facts, self.of_keepalived, scripts)
        for source, text in self._unknown.items():
            if text not in facts.scripts:
                facts.unrecognised.append(source)
                advice = f"omit it, or write {installers.ALL_KEYS} in its place"
                facts.add_gap(os.path.basename(source.file), f"{source}, which is of no known kind ({advice})")
        if self._without_effect:
            names = [name if source.line is None else f"{name} at {source}" for name, source in self._without_effect.items()]
            facts.assumptions.append(f"these say nothing about the control plane: {', '.join(names)}")
        return facts

    def _drop_companions(self) -> None:
        """Set aside what only accompanies a configuration, such as kube-vip's role, or the objects of a management cluster."""
        facts = self.facts
        files = {source.file for source in facts.recognised}
        files -= {own.origin.file for own in facts.objects if own.value["kind"] == "Pod" or has_pods(own.value)}
        files |= {document.origin.file for document in self._of_cluster_api}
        files -= {node.origin.file for node in self._nodes}
        for value, origin in facts.objects:
            if origin.file in files:
                self._without_effect.setdefault(value["kind"], Source(origin.file, origin.line))
        facts.objects = [manifest for manifest in facts.objects if manifest.origin.file not in files]

    def _read_plain(self, text: Text) -> bool:
        if text.content.startswith("#!/"):  # A script may write such a file, and do anything else.
            return False
        if text.folder and not _starts_as_balancer(text):  # So may a playbook, or a script without that line.
            return members.read(self.facts, text)
        if is_keepalived := bool(keepalived.SIGN.search(text.content)):
            self.of_keepalived.append(text)
        return haproxy.read(self.facts, text) or is_keepalived or members.read(self.facts, text)

    def _read_template(self, text: Text, is_embedded: bool) -> bool:
        """Read what is YAML only without its variables, and return whether it is about a control plane."""
        before = len(self.facts.recognised)
        masked = text.mask()
        # An expression on a line of its own generates keys.
        generated = [number for number, line in enumerate(masked.lines, 1) if re.fullmatch(r"\s*(\$\d+\s*)+", line)]
        masked = replace(masked, content=re.sub(r"(?m)^ *(\$\d+ *)+$", "", masked.content))
        documents = []
        with suppress(InvalidInput):
            documents = parse_documents(masked, self._limits)
        for document in documents:
            self._read_document(Field(*document, masked), is_embedded)
        if not documents and installers.read_text(self.facts, text):
            self.facts.recognised.append(text.locate())
        for number in sorted([*text.list_statements(), *generated])[:1]:
            self.facts.add_gap("template", f"what the template generates at {text.locate(number)} (give the rendered file)")
        return len(self.facts.recognised) > before

    def _read_document(self, document: Field, is_embedded: bool) -> None:
        facts = self.facts
        if clients.read_kubeconfig(facts, document):
            facts.recognised.append(document.source)
        elif _has_objects(document):
            for manifest in unpack_objects(Document(document.value, document.origin)):
                self._limits.check()
                self._read_object(manifest, Field(*manifest, document.within), is_embedded)
        elif any(read(facts, document) for read in (talos.read, kube_vip.read, k3s.read)) or installers.read_text(
            facts, document.within
        ):
            facts.recognised.append(document.source)
        elif not is_embedded and (key := next(filter(has_no_break_space, document.list_keys()), None)):
            raise InvalidInput(document.within.file, document.get(key).source.line, REPLACE_IT)
        else:
            self._unknown[document.source] = document.within

    def _read_object(self, manifest: Manifest, document: Field, is_embedded: bool) -> None:
        facts = self.facts
        kind = manifest.value["kind"]
        if kind == "Node" and not is_custom(manifest):
            facts.nodes += [node.value for node in self._decoder.decode_all([manifest])]
            self._nodes.append(document)
        if self._read_configuration(manifest, document):
            facts.recognised.append(document.source)
            # In a dump, its pods take capacity from the workloads.
            is_saved = document.get("metadata", "ownerReferences") if kind == "Pod" else document.get("metadata", "uid")
            if not (is_saved and kind in ("Pod", "DaemonSet")):
                return
        elif is_embedded or (is_custom(manifest) and not has_pods(manifest.value)) or kind in ("ConfigMap", "Secret"):
            self._without_effect.setdefault(kind, document.source)
        if not is_embedded and not NO_OBJECT.match(document.get("apiVersion").text):
            facts.objects.append(manifest)

    def _read_proxy_config(self, text: Text) -> bool:
        """Read the kubeconfig that kubeadm keeps for kube-proxy, and return whether it is one."""
        with suppress(InvalidInput):  # A dump may be redacted.
            documents = parse_documents(text, self._limits)
            return any(clients.read_kubeconfig(self.facts, Field(*document, text), KUBE_PROXY) for document in documents)
        return False

    def _read_configuration(self, manifest: Manifest, document: Field) -> bool:
        """Read an object, and return whether it is about the control plane."""
        facts = self.facts
        kind = manifest.value["kind"]
        if kind == "Pod":
            self._pods.append(document)
            return kube_vip.read(facts, document) or dumps.find_component(document) is not None
        if kind == "ConfigMap":
            if manifest.name == KUBE_PROXY and (kubeconfig := document.get("data", "kubeconfig.conf")):
                return self._read_proxy_config(kubeconfig.open())
            texts = _list_embedded(document)
            facts.embedded += texts
            return bool(texts)
        if cluster_api.read(facts, document):
            self._of_cluster_api.append(document)
            return True
        if any(read(facts, document) for read in (kubeadm.read, talos.read, kube_vip.read, authentication.read)):
            return True
        if manifest.metadata.get("namespace") == "kube-system" and kind != "ReplicaSet":
            for container in document.get("spec", "template", "spec", "containers").list_items():
                if container.get("name").text in SERVING or "kube-vip" in name_program(container) or manifest.name == ETCD:
                    facts.add_gap(
                        manifest.name, f"the {manifest} at {document.source}, which may run a part of the control plane"
                    )
        return installers.read_object(facts, document, is_custom=is_custom(manifest) and not talos_kinds.is_talos(document))


def _starts_as_balancer(text: Text) -> bool:
    if not is_balancer_file(text):
        return False
    first = FIRST_WORD.search(text.mask().content)
    return bool(first and (first[1] in keywords.SECTIONS | keywords.TOP_LEVEL | keywords.INCLUDES or first[1][0] in "$.@"))


def _has_objects(document: Field) -> bool:
    """Whether a document is an object, or one of the wrappers in which they come."""
    if isinstance(document.value, list):
        return all(map(_has_objects, document.list_items()))
    keys = {*document.list_keys()}
    if "items" in keys:
        return all(isinstance(item.value, dict) for item in document.get("items").list_items())
    if "kind" in keys or {"manifest", "info"} <= keys:
        return True
    lists = [document.get(key) for key in keys.intersection(BY_RESOURCE)]
    return any(item.get("metadata") or item.get("items") for own in lists for item in own.list_items())
