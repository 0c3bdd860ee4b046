"""Makes the keys with which a user accepts that the logs end in a failure. Each says what fails, and how."""

from collections.abc import Sequence

from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import Period, Status, Subject
from kubeproof.conformance.systems.kubernetes.logs.incident.state.symptoms import hide_varying

_WITH_SYMPTOMS = (Subject.API, Subject.DEPENDENCY, Subject.ELECTION, Subject.WITNESS)


def name_failure(id_: str, period: Period) -> str:
    """Return the start of the keys of a period. Only for a state of etcd is that narrow enough."""
    name = period.name.removeprefix("the ")
    node = "" if period.node in period.name else f"on {period.node}"
    return f"{id_}: {period.subject} {name} {node}".strip()


def list_keys(id_: str, period: Period, processes: Sequence[Period] = ()) -> list[str | None]:
    """Return the keys that a period needs, with None for a cause that the logs do not state.

    `processes` are the open failures of the witnesses.
    """
    name = name_failure(id_, period)
    if period.subject in _WITH_SYMPTOMS:
        return [f"{name} {cause}" if cause else None for cause in _list_causes(period)]
    if period.subject is not Subject.QUORUM:
        return [name]
    # A member that is killed or cut off logs no cause, but one that crashes does.
    members = [process for process in processes if process.subject is Subject.MEMBER]
    crashes = sorted({symptom.describe() for member in members for symptom in member.symptoms if symptom.is_crash})
    own = f"{name} {Status.STALLED}" if period.value == Status.STALLED else name
    return [own, *(f"{name} after a member {crash}" if crash else None for crash in crashes)]


def _list_causes(period: Period) -> list[str]:
    if period.value == Status.STOPPED:
        return [Status.STOPPED]
    if period.cause:  # Its next sentence is advice.
        return [f"since {hide_varying(period.cause.partition('. ')[0])}"]
    # A process that has stated its error may then give up without one.
    stated = {symptom.describe() for symptom in period.symptoms if symptom.error or symptom.is_crash}
    return sorted(stated) or [""]
