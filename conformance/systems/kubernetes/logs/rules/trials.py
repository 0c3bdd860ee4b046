"""Checks what only the Run of a test can show (facts/trials.py).

The other rules forbid wrong responses, so a server that rejects every hard request would keep them all.
"""

import re
from collections.abc import Sequence
from typing import Any

import msgspec

from kubeproof.conformance.run.results.features import Consequence
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.text.credentials import conceal_output
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import STORE, ObjectName, make_finding
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import describe_named_object, parse_resource_version
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import SPARES_OLD_ETCD, SUCCEEDS
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import parse_query_options
from kubeproof.conformance.systems.kubernetes.logs.facts.selectors import matches
from kubeproof.conformance.systems.kubernetes.logs.facts.trials import Trial
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule
from kubeproof.conformance.systems.kubernetes.objects.fields import at

BLAMELESS = (401, 403, 409, 410, 429, 502, 503, 504)
"""The statuses that the client's permissions, other clients, a compaction or overload can cause."""
LOSING_UPDATES = (
    "cas_no_lost_update",
    "acknowledged_write_is_kept",
    "write_takes_effect",
    "patch_keeps_other_fields",
    "delete_hits_uid",
)
UNSUPPORTED_MEDIA_TYPE = 415
EARLY_DELETION = "deletion responds with the version before it"
ORDERS_PROGRESS_SINCE = ((3, 4, 31), (3, 5, 13))
"""As in k8s.io/apiserver, storage/feature/feature_support_checker.go."""


class Successes(Rule):
    """Checks that each marked request has done its job."""

    def end(self) -> None:
        for trial in self.audited.trials.requests:
            if trial.code == UNSUPPORTED_MEDIA_TYPE:  # This kind of patch is absent.
                continue
            self.checked(SUCCEEDS.id)
            problem = _find_problem(trial)
            reason = f"{trial.required.form} ({trial.resource}): {trial.server} {problem}"
            if trial.code in BLAMELESS:
                self.findings.obstacles.setdefault(SUCCEEDS.id, reason)
            elif problem:
                finding = make_finding(SUCCEEDS.id, ObjectName(trial.resource), reason, (trial.place, "no fault explains this"))
                self.findings.add(finding._replace(code=_name_cause(trial)))


class EarlyDeletions(Rule):
    """Reports once that deletions respond with the object as it was. The other rules then ignore that version."""

    def end(self) -> None:
        for resource, deletion in self.audited.trials.early_deletions.items():
            what = describe_named_object(resource, deletion.name)
            finding = make_finding(
                "revision_unique",
                ObjectName(resource, deletion.name),
                f"the deletion of {what} responds with the resourceVersion {deletion.version} from before it",
                (deletion.written, "this write has that version"),
                (deletion.deleted, "the deletion"),
            )
            cause = "Kubernetes responds with the version of the deletion itself, since kubernetes#113369"
            self.findings.add(finding._replace(code=EARLY_DELETION, cause=cause, advice="respond with the deletion's version"))


def rank_finding(finding: Finding[Any, Any]) -> Consequence:
    """Return what a violation of an API server's guarantees does to a client."""
    if finding.property in LOSING_UPDATES:
        return Consequence.LOST_UPDATE
    if finding.code == EARLY_DELETION or finding.property == "future_version_is_too_large":
        return Consequence.FORM
    return Consequence.WRONG_OBJECT


class ProgressRequests(Rule):
    """Checks that no server relies on the progress that an old etcd reports."""

    def end(self) -> None:
        for place, traffic in self.audited.trials.traffic.items():
            if not (traffic.watch_requests and lacks_fix(traffic.etcd_version, ORDERS_PROGRESS_SINCE)):
                continue
            self.checked(SPARES_OLD_ETCD.id, traffic.watch_requests)
            if count := traffic.progress_requests:
                reason = f"{traffic.server} sends {count} progress requests to etcd {traffic.etcd_version}"
                self.violated(
                    SPARES_OLD_ETCD.id, STORE, f"{reason}, so its cache can miss events", (place, "as its proxy has counted")
                )


def lacks_fix(version: str, fixes: Sequence[tuple[int, int, int]]) -> bool:
    """Whether a version of etcd lacks a fix, given the first release of each branch that has it."""
    numbers = tuple(map(int, re.findall(r"\d{1,9}", version)[:3]))
    return numbers < next((fix for fix in fixes if fix[:2] == numbers[:2]), fixes[0])


def _name_cause(trial: Trial) -> str:
    """Return what tells a failure from others in a file of accepted differences."""
    if trial.code < 300 and trial.verb != "watch" and trial.required.version:
        return "new version without a change"
    return name_status(trial.verb, trial.code)


def name_status(verb: str, code: int) -> str:
    """Return the words for a wrong status in a key of `--accepted`."""
    return f"{verb} gets {code}"


def _find_problem(trial: Trial) -> str:
    """Return what the server has done instead of its job, or ""."""
    if not 200 <= trial.code < 300:
        return shortened(" ".join(conceal_output(f"responds with {trial.code} {at(trial.body, 'message') or ''}").split()))
    if trial.verb == "watch":
        return _find_problem_of_watch(trial)
    if trial.verb == "deletecollection":
        return _find_problem_of_deletions(trial)
    version = parse_resource_version(str(at(trial.body, "metadata", "resourceVersion")))
    if trial.verb in ("get", "list") and not version:
        return "responds without a resourceVersion"
    if at(trial.body, "metadata", "continue"):
        return "sends pages without an end"
    if trial.required.version not in (0, version):
        return f"raises the version from {trial.required.version} to {version}, although nothing changes"
    return ""


def _find_problem_of_watch(trial: Trial) -> str:
    if trial.delivery.reached < trial.required.version:
        return f"does not deliver version {trial.required.version}"
    if trial.delivery.is_listing:
        return "never sends the bookmark that ends the list"
    return ""


def _find_problem_of_deletions(trial: Trial) -> str:
    """Check the objects that a deletecollection names, if it does not respond with a Status. Some object has matched."""
    if at(trial.body, "kind") == "Status":
        return ""
    items = at(trial.body, "items")
    if not items:
        return "deletes nothing"
    options = parse_query_options(trial.uri)
    for item in items:
        if matches(msgspec.json.encode(item), options.get("labelSelector", ""), options.get("fieldSelector", "")) is False:
            return f"deletes {at(item, 'metadata', 'name')}, which the selector excludes"
    return ""
