"""Finds the objects that the search does not read, but that cannot be applied as they are written.

These are certain facts, and not invalid input, so that the workloads beside them are still explored.
"""

import re
from collections.abc import Iterator

from kubeproof.conformance.manifests.reading.app_version import AppVersion
from kubeproof.conformance.manifests.review.fields.secrets import explain_rejected_secret
from kubeproof.conformance.manifests.review.risks import OBJECTS_ACCEPTED, START, Effect, Risk, locate, make_fact
from kubeproof.conformance.systems.kubernetes.inputs.applying import admission
from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Deployer
from kubeproof.conformance.systems.kubernetes.inputs.applying.hooks import is_applied, is_hook
from kubeproof.conformance.systems.kubernetes.inputs.decoding import versions
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Decoder, Found
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import walk
from kubeproof.conformance.systems.kubernetes.inputs.mending.defects import Defect, diagnose
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Location
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import BY_RESOURCE, Manifest, get_mapping, state_problem
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.schema.strict import find_repeated_keys
from kubeproof.impl.release import SUPPORTED

VALIDATED = BY_RESOURCE.keys() - {"customresourcedefinitions"}
"""Definitions are generated, and so large that only `--release` validates them."""
REPEATED = re.compile(r'"(?:env|envFrom|args|volumes|volumeMounts|ports|containers|initContainers|securityContext|annotations)"')
"""The fields whose repetition loses what the first one lists."""
PLACEHOLDER = re.compile(r"\$\{|<[\w:/#-]+>|ENC\[|ref\+")


def find_rejections(old: AppVersion | None, new: AppVersion, deployer: Deployer, decoder: Decoder) -> Iterator[Risk]:
    """Yield a fact for each object that the API server or the deployer refuses. The `decoder` has the user's options."""
    server: Alone | None = None
    late_kinds = [*_list_late_kinds(old, new)] if deployer.tool == "helm" else []
    for ref, manifest in new.given:
        if "uid" in manifest.metadata or not is_applied(manifest.value, deployer):
            continue
        if ref in new.by_ref:
            yield from _find_repetitions(decoder, ref, manifest)
        yield from _find_doubts(new, deployer, ref, manifest)
        api_version = str(manifest.value["apiVersion"])
        is_removed = versions.is_removed(api_version, ref.kind, decoder.choice.api_minor)
        if _is_from_unknown_template(manifest) and (is_removed or versions.has_unknown_version(manifest)):
            text = (
                f"Kubernetes no longer serves it as {api_version}, but its chart may choose another version on a real cluster; "
                "give the folder of the chart in place of its output"
            )
            yield Risk(ref, locate(manifest.origin, "apiVersion"), text, "removed API", Effect.GAP, (OBJECTS_ACCEPTED, *START))
        elif is_removed:
            text = f"Kubernetes no longer serves it as {api_version}"
            fix = "migrate it as https://kubernetes.io/docs/reference/using-api/deprecation-guide/ describes"
            yield make_fact(OBJECTS_ACCEPTED, ref, locate(manifest.origin, "apiVersion"), text, "removed API", fix=fix)
        elif ref.kind in late_kinds and not is_hook(manifest.value, deployer):
            text = "Helm cannot install it together with a template that defines its kind"
            fix = "install the definition of its kind in an earlier release"
            if not old or deployer.upgrades_definitions:
                fix += ", or move it to the folder crds/ of the chart"
            yield make_fact(OBJECTS_ACCEPTED, ref, locate(manifest.origin), text, "late kind", fix=fix)
        elif ref in new.unread:
            server = server or admission.start_server(decoder.release)  # It takes time to start, and many inputs need none.
            yield from _report_defects(server, decoder, ref, manifest)


def _report_defects(server: Alone, decoder: Decoder, ref: Ref, manifest: Manifest) -> Iterator[Risk]:
    """Yield a risk for each rejected field. It never quotes a Secret."""
    certain = defects = _list_defects(server, decoder, ref, manifest)
    if defects and not decoder.choice.is_known:
        certain = _list_defects(admission.start_server(SUPPORTED[0]), decoder, ref, manifest)
    for defect in defects:
        file, line, _ = defect.error.args
        problem = state_problem(defect.error, manifest)
        fix = "remove that field, or correct its name or indentation" if defect.is_unknown else ""
        if ref.kind == "Secret":
            problem, fix = explain_rejected_secret(manifest.value, defect)
        text = f"it cannot be applied: {problem}"
        location = Location(file, line or 1)
        if any(defect.cause == other.cause for other in certain):
            yield make_fact(OBJECTS_ACCEPTED, ref, location, text, defect.cause, fix=fix)
        else:
            text += "; an earlier Kubernetes accepts it, so give --release"
            yield Risk(ref, location, text, ("release", defect.cause), Effect.GAP, (OBJECTS_ACCEPTED, *START))


def _find_repetitions(decoder: Decoder, ref: Ref, manifest: Manifest) -> Iterator[Risk]:
    for _, name in find_repeated_keys(manifest.origin.text):
        if REPEATED.fullmatch(name):
            slip = decoder.slips.get(name)
            keys = slip.keys if slip and slip.origin == manifest.origin else ()
            text = f"it has {name} twice, so a deployer refuses it or drops the first"
            yield Risk(ref, locate(manifest.origin, *keys), text, ("repeated", name), Effect.WARNING, fix="merge the two")


def _find_doubts(version: AppVersion, deployer: Deployer, ref: Ref, manifest: Manifest) -> Iterator[Risk]:
    """Yield what depends on the deployer's version, or on a policy."""
    value = manifest.value
    for name in manifest.origin.unset_variables:
        text = f"Flux's postBuild replaces the unset ${{{name}}} by nothing: define it, or escape it as $${{{name}}}"
        yield Risk(ref, locate(manifest.origin), text, ("unset", name), Effect.WARNING)
    if _may_deny_pods(ref, manifest):
        text = "it may deny or change pods, and admission policies are not run"
        yield Risk(ref, locate(manifest.origin), text, "policy", Effect.REMARK)
    last = version.unread.get(ref, manifest).value
    has_hook = is_hook(value, deployer) or is_hook(last, deployer)
    if last != value and last["apiVersion"] == value["apiVersion"] and not has_hook:
        text = "a later object of the input has the same name, and other content"
        yield Risk(ref, locate(manifest.origin), text, "repeated object", Effect.WARNING)


def _may_deny_pods(ref: Ref, manifest: Manifest) -> bool:
    """Whether an object is a policy for workloads, of Kubernetes, Kyverno or Gatekeeper, that does more than report."""
    group = versions.get_api_group(manifest)
    if not (ref.kind.endswith("AdmissionPolicy") or group in ("kyverno.io", "constraints.gatekeeper.sh")):
        return False
    words = {value.lower().removesuffix("s") for _, value in walk(manifest.value.get("spec")) if isinstance(value, str)}
    return bool(words & {"pod", "deployment", "statefulset", "daemonset"}) and not words & {"audit", "dryrun", "warn"}


def _is_from_unknown_template(manifest: Manifest) -> bool:
    """Whether a chart may have chosen a beta version only because the user's `helm template` had no cluster to query."""
    version = str(manifest.value["apiVersion"])
    is_beta = "beta" in version and not (versions.is_custom(manifest) and "." in version)
    return is_beta and bool(manifest.origin.source) and not manifest.origin.is_rendered


def _list_late_kinds(old: AppVersion | None, new: AppVersion) -> Iterator[object]:
    """Yield the kinds that a chart defines among its templates. Helm only installs those in the folder crds/ in advance."""
    for ref, manifest in new.given:
        if old and ref in old.unread:
            continue
        if ref.kind == "CustomResourceDefinition" and "/templates/" in (manifest.origin.source or ""):
            yield get_mapping(manifest.value, "spec", "names").get("kind")


def _list_defects(server: Alone, decoder: Decoder, ref: Ref, manifest: Manifest) -> list[Defect]:
    """Return the fields of a built-in object that a server rejects, except those that another tool still fills in."""

    def decode(version: Manifest) -> list[Found]:
        kind = versions.resolve_kind(version, VALIDATED)
        return [Decoder(is_strict=False, choice=decoder.choice).decode(kind, version, ref.namespace, 0)] if kind else []

    if "sops" in manifest.value or ref.kind == "CustomResourceDefinition":
        return []
    defects = diagnose(manifest, decode, server, decoder.choice, is_strict=decoder.is_strict).defects
    return [each for each in defects if each.is_unknown or not PLACEHOLDER.search(each.quote_field(manifest.value))]
