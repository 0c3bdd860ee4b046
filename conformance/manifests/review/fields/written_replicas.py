"""Warns of a workload whose manifest takes its size away from its autoscaler, and says how to give it back.

This is what each way to apply a manifest does once the autoscaler has chosen another number (test_real_replicas.py):

    deployer                                     with `replicas`     when the field is removed
    kubectl apply, Helm 3, Argo CD               sets it             sets 1, once
    forced server-side apply, as that of Flux    sets it             keeps the number
    kubectl apply --server-side, Helm 4          fails               keeps the number

A failed release has to be forced, so the search lets each deployer set the number. And server-side apply sets 1, too, if the
autoscaler has not acted since the last release, so the search lets each removal do that.
"""

from collections.abc import Iterator

from kubeproof.conformance.manifests.problem import Change
from kubeproof.conformance.manifests.reading.accepted import WITHDRAWN
from kubeproof.conformance.manifests.reading.app_version import AppVersion
from kubeproof.conformance.manifests.review.risks import Effect, Risk, locate
from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Deployer
from kubeproof.conformance.systems.kubernetes.inputs.applying.replicas import find_autoscalers

ONCE = "Removing it sets 1 replica once. To prevent that,"
REMOVALS = {
    "helm": (
        "first run `kubectl apply set-last-applied` with the new manifest, or in a chart, write the present number with `lookup`"
    ),
    "argocd": "first add /spec/replicas to `ignoreDifferences`, with the sync option RespectIgnoreDifferences=true",
    "flux": "first apply the present number alone, with `kubectl apply --server-side --field-manager=handover`",
}
"""By deployer, how to prevent the drop that removing the field causes. Plain files count as those of Helm."""


def find_written_replicas(version: AppVersion, change: Change, deployer: Deployer) -> Iterator[Risk]:
    """Yield a warning for each workload whose size a release may change against its autoscaler."""
    autoscalers = find_autoscalers(version.objects)
    for ref in change.written:
        found = version.by_ref[ref]
        size = found.value["spec"].get("replicas")
        replicas = dict(change.resets).get(ref, size)
        least, most = autoscalers[ref].get("minReplicas", 1), autoscalers[ref].get("maxReplicas")
        if not size or least == replicas == most:  # An autoscaler leaves a workload with no replicas alone.
            continue
        chosen = f"whatever its autoscaler has chosen from {least} to {most}"
        if ref in change.omitted:
            text = f"the change removes `replicas`, which sets it to 1 once, {chosen}"
            fix = REMOVALS[deployer.tool]
        else:
            text = f"each release sets its replicas to {replicas}, {chosen}"
            if deployer.tool == "helm" and deployer.applies_on_server:
                text += ", or fails with a conflict if Helm 4 runs without --force-conflicts"
            fix = f"remove `replicas`. {ONCE} {REMOVALS[deployer.tool]}"
        # The number is in the code only below the minimum, where another one can be worse than the deployed one.
        code = "written replicas", ref in change.omitted, replicas if replicas < least else None
        yield Risk(ref, locate(found.origin, "spec", "replicas"), text, code, Effect.WARNING, accepted_as=WITHDRAWN, fix=fix)
