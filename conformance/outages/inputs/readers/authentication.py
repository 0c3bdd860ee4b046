"""Reads which paths the AuthenticationConfiguration of kube-apiserver opens to anonymous requests. Talos wraps that file."""

import re

from kubeproof.conformance.outages.inputs.anonymous import UNKNOWN
from kubeproof.conformance.outages.inputs.flags import AUTHENTICATION_FILE
from kubeproof.conformance.outages.inputs.readers.facts import Facts
from kubeproof.conformance.outages.inputs.readers.texts import Field
from kubeproof.conformance.outages.inputs.records import Setting
from kubeproof.impl.control_plane.cluster import API_SERVER

PATH = re.compile(r"/[\w/.-]{0,100}")


def read(facts: Facts, document: Field) -> bool:
    """Read a document if it is one of these."""
    match document.get("kind").text:
        case "AuthenticationConfiguration":
            anonymous = document.get("anonymous")
        case "KubeAuthenticationConfig":
            anonymous = document.get("configuration", "anonymous")
            facts.add_flags(API_SERVER, {AUTHENTICATION_FILE: Setting("true", document.source)})
        case _:
            return False
    facts.authentication.append(Setting(_summarize(anonymous), anonymous.source) if anonymous else None)
    return True


def _summarize(anonymous: Field) -> str:
    enabled = anonymous.get("enabled").text or "false"
    if enabled != "true":
        return "false" if enabled == "false" else UNKNOWN
    paths = [condition.get("path").text for condition in anonymous.get("conditions").list_items()]
    if not all(map(PATH.fullmatch, paths)):
        return UNKNOWN
    return ",".join(paths) or "true"
