"""Says what to do about a violation or a gap for which the checker of the trace has no advice of its own."""

import os

from kubeproof.conformance.commands.check.writes import POLICY, needs_policy
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.details.manifests import ManifestViolation
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.run import Header, peek_header
from kubeproof.conformance.run.settings.properties import NO_SUCH_PROPERTY, list_unchecked

FOR_MODELS = "these steps are from a model, not from a real system: change its code or its settings so that they cannot happen"
FOR_SIMULATIONS = "these events are from a simulation: look for the bug in the simulated code"
FOR_OWN_SERVER = "this trace is of kubeproof's own API server: unless the file was edited, report this as a bug of kubeproof"
FOR_COMPONENTS = "look for the bug in the component that has made this write"
FOR_RAFT = "correct the Raft library or its storage, unless the log has lost or reordered some lines"
FOR_STORES = "report this to the makers of the store, unless the clients have logged a request or a response wrongly"
FOR_ANSWERS = (
    "the recording differs from what kubeproof expects of Kubernetes: make sure that the program is of this release, and report "
    "it to its makers"
)
HOW_TO_MERGE = "this file was checked alone, so add --merge, or give a folder with all the logs"
BY_FORMAT = {
    **dict.fromkeys(("etcd-raft", "raft-facts"), FOR_RAFT),
    "etcd-report": FOR_STORES,
    "etcdctl": "take a second sample; if that confirms it, back up each member before you replace one",
    "etcd-answers": "the store responds differently from etcd: report this to its makers",
    "kubernetes-answers": FOR_ANSWERS,
}
BY_SYSTEM = {
    "raft": FOR_RAFT,
    "etcd": FOR_STORES,
    "apiserver": "report this to the makers of the API server, unless its store was restored or written by another program",
    "elector": "correct the leader elector, or report this to the makers of its library",
}
"""The next step for a violation without advice of its own: by the format of the trace, or by the system of a recorded Run."""


def _advise_on_invented_run(header: Header) -> str:
    """Return the next step for a Run of a search or a simulation. It may have bugs that were injected to test a check."""
    bugs = header.options.get("bugs")
    if not bugs or not isinstance(bugs, list):
        return FOR_MODELS if header.is_counterexample else FOR_SIMULATIONS
    injected = f"the injected {'bug' if len(bugs) == 1 else 'bugs'} {' and '.join(map(str, bugs))}"
    work = "search" if header.is_counterexample else "simulation"
    return f"these events are from a {work} with {injected}, not from a real system: repeat it without injected bugs"


def advise_on_trace(result: Result) -> str:
    """Return what to do about a violation, by where the trace comes from."""
    details = result.get_details(CheckDetails)
    match details:
        case CheckDetails(spec=str(), format="specification"):
            return (
                "correct the program or the specification; if the program takes an action without logging it, "
                'declare that in a header line: {"hidden": ["ACTION"]}'
            )
        case CheckDetails(format="kubernetes"):  # Its built-in properties have advice.
            return "correct the client that has made this change, or relax your invariant if the change is acceptable"
        case CheckDetails(violations=[ManifestViolation(), *_]):
            return "to search for a fix, run `kubeproof manifests` on the files that are cited above"
    step = BY_FORMAT.get(str(details.format), "look for the bug in the program that has written this trace")
    header = peek_header(result.subject)
    if header is None:
        return step
    if header.is_counterexample or header.is_simulated:
        return _advise_on_invented_run(header)
    if header.source == "kubeproof serve" and header.system == "apiserver":
        return FOR_OWN_SERVER if result.property == "same_answers" else FOR_COMPONENTS
    return BY_SYSTEM.get(header.system, step)


def advise_on_story(result: Result) -> str:
    """Return what else an audit log can tell, in which no property was checked."""
    details = result.get_details(CheckDetails)
    if details.properties or not (details.audit_rules or details.provider):
        return ""
    return "add --object KIND/NAME, such as pod/web-0, to learn who created, changed and deleted that object"


def advise_on_missing_data(result: Result) -> str:
    """Return what to do if no property was checked, or not one that the user requires."""
    details = result.get_details(CheckDetails)
    if NO_SUCH_PROPERTY in list_unchecked(result).values():
        return "correct --require"
    policy = f", written with {POLICY}" if needs_policy(details) else ""
    if any(gap.properties == () for gap in result.gaps):
        return f"omit --require, or check a recording that has what the property needs{policy}"
    if details.format == "kubernetes":
        advice = f"check the logs of all control-plane nodes, or of all replicas of your controller, over a longer time{policy}"
        is_alone = os.path.isfile(result.subject)
        return f"{advice}; {HOW_TO_MERGE}" if is_alone else advice
    return f"check a recording that has what is missing{policy}"
