"""Tells whether an error of Helm or kustomize would also occur with the version that deploys the application.

A program that lacks a function, a field or some syntax fails on both sides of a pull request, although both may be deployed
without an error. Nobody can list what later versions will add. So this module lists the opposite: the complaints that show a
mistake of the input. Only those can be old errors (manifests/pull_requests/old_errors).
"""

import re
from collections.abc import Iterable, Sequence

from kubeproof.conformance.systems.kubernetes.inputs.programs.isolation import probe_program

OTHER_KUBERNETES = "chart requires kubeVersion"
MISTAKES = (
    # The chart refuses its values, or is no chart that can be installed.
    rf"execution error at \(|{OTHER_KUBERNETES}|library charts are not installable|chart\.metadata\.\w+ is required",
    r'chart\.metadata\.version "(?!v?\d)',
    r"specifications of the schema.*(?:is required|[Ii]nvalid type|, want |(?:missing|dditional) propert|must be |not match)",
    # A template is not well-formed, or names what the chart does not define.
    r'unexpected (?:EOF|\{\{end\}\}|\{\{else\}\}|"[{}]")|unclosed (?:action started|left paren|comment)|unterminated ',
    r'bad character|missing value for |undefined variable|no template "|template "[^"]*" not defined',
    r"is not a method but has arguments",
    # A file is absent, out of reach, or no YAML.
    r"no such file or directory|unable to find one of 'kustomization|kustomization\.yaml is empty|but missing in charts/",
    r"is not in or below|must specify --enable-helm|cycle detected",
    r"YAML parse error on |(?<![.\w])yaml: (?!unmarshal)|missing (?:metadata\.name|kind|Resource metadata)",
    # A kustomization has an object twice, or edits one that it lacks.
    r"already registered id|no matches for |cannot merge or replace|nothing selected|does not match a config|doc is missing ",
    r"behavior must be merge or replace|Unable to remove nonexistent key|is missing for replacement source",
    r"cannot be mapped to a field|expected kind (?:!= )?'Component'",
)
UNUSABLE_VALUE = re.compile(
    r"nil pointer|of untyped nil|invalid value; expected|wrong type for value|incompatible types for comparison"
    r"|range can't iterate over \D|can't evaluate field (?:[a-z]|(?:Values|Release|Chart) )|interface conversion"
    r"|invalid type for comparison|index out of range|integer divide by zero|at <\$?\.Values\.[\w.]+>: can't evaluate field"
)
SHORT_CIRCUIT_SINCE = [3, 10]
"""An earlier Helm evaluates all operands of `and` and `or`, so it fails on absent values which a template has tested for."""
BUILT_IN_OBJECT = re.compile(
    r"at <[$\w.]*\.(?:Capabilities|Release|Chart|Files|Template|Subcharts)\b(?!\.(?:Name|Namespace|Version|AppVersion)>)[\w.]*>"
)
"""The fields of these objects come from Helm, and not from the input. Every version has the names and versions."""
VERSION_GUARD = re.compile(rb'\.Capabilities\.(Helm|Kube)Version(?:(?!\bend\b).){0,999}?\bfail\b[^"}]*"([^"%\\]*)', re.DOTALL)
"""A template that refuses some versions, with the start of its message."""


def shows_mistake(complaint: str) -> bool:
    """Return whether a complaint is known to be due to the input."""
    if BUILT_IN_OBJECT.search(complaint):
        return False
    if UNUSABLE_VALUE.search(complaint):
        # Outside of a template, these are the words of a program that has crashed.
        return 'executing "' in complaint and _read_version("helm") >= SHORT_CIRCUIT_SINCE
    return any(re.search(pattern, complaint) for pattern in MISTAKES)


def refuses_helm(complaint: str, templates: Iterable[bytes], *, has_release: bool) -> bool:
    """Return whether a chart has refused the version of Helm, or the version of Kubernetes that this Helm assumes."""
    if "execution error at (" not in complaint:
        return OTHER_KUBERNETES in complaint and not has_release
    for template in templates:
        for program, message in VERSION_GUARD.findall(template):
            if (program == b"Helm" or not has_release) and " ".join(message.decode(errors="replace").split()) in complaint:
                return True
    return False


def name_versions(programs: Sequence[str]) -> str:
    """Return the installed programs with their versions, such as "helm v3.19.0"."""
    versions = {name: ".".join(map(str, _read_version(name))) for name in programs}
    return " with ".join(
        f"{name} v{version}" if version else f"an unknown version of {name}" for name, version in versions.items()
    )


def _read_version(program: str) -> list[int]:
    found = re.search(rb"\d{1,4}(?:\.\d{1,4}){1,2}", probe_program(program).version)
    return [*map(int, found[0].split(b"."))] if found else []
