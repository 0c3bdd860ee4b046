"""Rejects the keys and files of a description that have nothing to apply to, since a pass would seem to cover them.

A key may complete what another file says, such as the check of an endpoint whose kind only that file has. So this needs the
long form.
"""

import os
from pathlib import Path

from kubeproof.conformance.outages.inputs.description import Description
from kubeproof.conformance.outages.inputs.readers.facts import Facts, Tree, strip_sources
from kubeproof.conformance.outages.inputs.readers.texts import Field
from kubeproof.conformance.outages.inputs.records import ELECTED, ENDPOINT, ETCD, KUBE_PROXY, KUBELET
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.configuration import reject_key
from kubeproof.conformance.run.settings.names import is_misspelling
from kubeproof.impl.control_plane.cluster import API_SERVER

WITHOUT_CHECK = ("single", "lease", "etcd-session")
"""These kinds of endpoint take no server out, and so have no say in its connections."""


def reject_idle_keys(given: Description, written: Field, tree: Tree) -> None:
    """Raise InvalidKey for the first key that cannot apply."""
    running = {component for machine in tree["machines"].values() for component in machine["runs"].content}
    for component, flags in given.flags.items():
        if flags and component not in running:
            raise reject_key(("flags", component), f"expected a machine that runs {component}, or no flags for it")
    for name, machine in given.machines.items():
        if machine.liveness is not None and API_SERVER not in machine.runs:
            problem = f"expected {API_SERVER} in `runs`; for another component, write its flag `livenessProbe`"
            raise reject_key(("machines", name, "liveness"), problem)
        if ETCD in machine.uses:
            raise reject_key(("machines", name, "uses", ETCD), f"expected {API_SERVER}, which is what uses the members of etcd")
    known = (*ELECTED, KUBELET, KUBE_PROXY, *given.operators)
    for name in given.clients:
        if name not in known and (meant := next((own for own in known if is_misspelling(name, own)), None)):
            raise reject_key(("clients", name), f"expected {meant}, or a name that differs more from it")
        _check_endpoint(written, tree["clients"][name], ("clients", name), tree)
    for key in (ENDPOINT, "node-endpoint"):
        _check_endpoint(written, tree.get(key), (key,), tree)


def _check_endpoint(written: Field, merged: object, keys: tuple[str, ...], tree: Tree) -> None:
    stated = written.get(*keys)
    if not (isinstance(merged, dict) and stated.list_keys()):
        return
    endpoint = strip_sources(merged)
    kind = endpoint.get("kind", "balancer")
    machines = endpoint.get("machines", [])
    reasons: dict[str, str] = {}
    if kind in WITHOUT_CHECK:
        reasons |= dict.fromkeys(("closes-connections", "idle-timeout"), f"the kind {kind} checks no server")
    if kind == "single":
        reasons["check"] = "the kind single has no other server to turn to"
    elif kind in WITHOUT_CHECK:
        reasons["zone"] = f"the kind {kind} runs on the control-plane nodes"
        if machines:
            reasons["backends"] = "the address leads to the API server on the one of `machines` that holds it"
    if machines and tree["machines"].keys() >= {*machines}:
        reasons["zone"] = "all its `machines` have their own zones"
    if kind == "balancer" and not (machines or "zone" in endpoint):
        reasons["vrrp"] = "a balancer without `machines` has no address to move"
    path = (endpoint.get("check") or {}).get("path")
    if kind == "vip" and path in (None, "ping") and stated.get("vrrp", "process"):
        reasons["vrrp"] = "a `vip` has no balancer whose `process` could exit: describe its track_script as `check`"
    if path == "none" and {*stated.get("check").list_keys()} - {"path", "credentials"}:
        reasons["check"] = "the path `none` means that there is no check to time"
    for key, reason in reasons.items():
        if stated.get(key):
            raise reject_key((*keys, key), f"expected no such key here, since {reason}")


def reject_idle_paths(given: Description, written: Field, facts: Facts) -> None:
    """Raise InvalidInput for a folder or file beside a description that adds nothing to it.

    A file without an effect may accompany others, as the role of kube-vip does. So it is rejected only if they all add nothing.
    """
    if not (written and facts.paths):
        return
    files = {source.file for source in (*facts.recognised, *facts.unrecognised)} | {text.file for text in facts.scripts}
    files |= {own.origin.file for own in facts.objects if given.workloads or own.value["kind"] not in ("ConfigMap", "Secret")}
    folders = {folder for file in (*files, written.origin.file) for folder in Path(file).resolve().parents}
    for path in facts.paths:
        if Path(path).resolve() not in folders if os.path.isdir(path) else not files:
            raise InvalidInput(path, None, "expected a setting of a control plane or a workload, got none: correct or omit it")
