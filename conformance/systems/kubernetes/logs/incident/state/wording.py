"""Words a period of failure: as a state with its times for a headline, and as two events for the timeline."""

from datetime import UTC, datetime
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import Period, Status, Subject
from kubeproof.conformance.systems.kubernetes.logs.incident.wording import format_time_span, shorten_lease_name


class Phrases(NamedTuple):
    """The words for a failure that lasts, for one that has ended, for its start, and for its end."""

    lasting: str
    ended: str
    starts: str = ""
    ends: str = ""


_IS_BACK = "{name} is back"
_PHRASES: dict[tuple[Subject | None, str | None], Phrases] = {
    (Subject.STORES, Status.SPLIT): Phrases("{store} has been split into two stores", "{store} was split into two stores"),
    (Subject.STORES, Status.DOUBTFUL): Phrases(
        "members of {store} have rejected each other's cluster id",
        "members of {store} rejected each other's cluster id",
        "members of {store} start to reject each other's cluster id",
    ),
    (Subject.QUORUM, Status.LOST): Phrases(
        "{store} has had no quorum", "{store} had no quorum", "{store} loses its quorum", "{store} has a quorum again"
    ),
    (Subject.QUORUM, Status.DOUBTFUL): Phrases(
        "no member of {store} in these logs has had a leader",
        "no member of {store} in these logs had a leader",
        "no member of {store} in these logs has a leader",
        "{store} has a leader again",
    ),
    (Subject.QUORUM, Status.STALLED): Phrases(
        "{store} has been too slow to commit writes",
        "{store} was too slow to commit writes",
        "{store} becomes too slow to commit writes",
        "{store} commits writes again",
    ),
    (Subject.ALARM, None): Phrases(
        "etcd has rejected writes with the alarm {value}",
        "etcd rejected writes with the alarm {value}",
        "etcd starts to reject writes with the alarm {value}",
        "the alarm {value} ends",
    ),
    (Subject.API, None): Phrases(
        "every API server in these logs has been failing",
        "every API server in these logs was failing",
        "every API server in these logs is failing",
        "an API server stops failing",
    ),
    (Subject.DEPENDENCY, None): Phrases(
        "requests that need {name} have been failing",
        "requests that need {name} failed",
        "requests that need {name} start to fail",
    ),
    (Subject.ELECTION, Status.LOST): Phrases(
        "Lease {lease} has had no leader", "Lease {lease} had no leader", "Lease {lease} expires, and gets no new leader"
    ),
    (Subject.ELECTION, Status.DOUBTFUL): Phrases(
        "no candidate in these logs has been able to hold Lease {lease}",
        "no candidate in these logs could hold Lease {lease}",
        "no candidate in these logs can hold Lease {lease}",
    ),
    # The logs name no Lease, so the component may run without leader election.
    (Subject.ELECTION, Status.CRASHED): Phrases(
        "every {lease} in these logs has been down", "every {lease} in these logs was down", "every {lease} in these logs is down"
    ),
    (Subject.API_SERVER, Status.FAILING): Phrases(
        "the requests of {name} have been failing",
        "the requests of {name} failed",
        "the requests of {name} start to fail",
        "the requests of {name} stop failing",
    ),
    (Subject.WITNESS, Status.FAILING): Phrases("the requests of {name} have been failing", "the requests of {name} failed"),
    (Subject.WITNESS, Status.CRASHED): Phrases("{name} has exited, and has been down", "{name} exited, and was down"),
    (Subject.WITNESS, Status.LOST): Phrases("{name} has lost its Lease, and has not worked", "{name} lost its Lease"),
    (Subject.CANDIDATE, Status.FAILING): Phrases(
        "the requests of {name} for its Lease have been failing",
        "the requests of {name} for its Lease failed",
        "the requests of {name} for its Lease start to fail",
    ),
    (None, Status.LEADERLESS): Phrases(
        "{name} has been running without a leader", "{name} ran without a leader", "{name} finds no leader", _IS_BACK
    ),
    (None, Status.UNREACHABLE): Phrases(
        "{name} has been unreachable", "{name} was unreachable", "{name} becomes unreachable", _IS_BACK
    ),
    (None, Status.STALLED): Phrases(
        "the disk of {name} has been stalling", "the disk of {name} stalled", "the disk of {name} starts to stall", _IS_BACK
    ),
    # The line of a crash or a shutdown is on the timeline with its own words.
    (None, Status.CRASHED): Phrases("{name} has crashed, and has been down", "{name} crashed, and was down", ends=_IS_BACK),
    (None, Status.STOPPED): Phrases("{name} has been shut down", "{name} was shut down", ends=_IS_BACK),
    (Subject.API_SERVER, Status.STOPPED): Phrases(
        "{name} has been shut down", "{name} was shut down", "{name} is shut down", _IS_BACK
    ),
}
"""By subject and value. None stands for any."""


def word_period(period: Period) -> Phrases:
    """Return the words for a failure, with its names."""
    keys = [(period.subject, period.value), (period.subject, None), (None, period.value)]
    phrases = next(_PHRASES[key] for key in keys if key in _PHRASES)
    names = {"name": period.name, "store": period.name or "etcd", "lease": shorten_lease_name(period.name), "value": period.value}
    return Phrases(*(phrase.format_map(names) for phrase in phrases))


def describe_period(period: Period, zone: str = "") -> str:
    """Return the sentence of a failure. The `zone` follows its times."""
    phrases = word_period(period)
    form = "%H:%M:%S" if _format_time(period.start, "%F") == _format_time(period.end, "%F") else "%m-%d %H:%M:%S"
    start = _format_time(period.start, form)
    if period.is_open:
        return f"{phrases.lasting} since {start}{zone}"
    end = _format_time(period.end, form)
    return f"{phrases.ended} from {start} to {end}{zone} ({format_time_span(period.duration_s)})"


def _format_time(time: float, form: str) -> str:
    return datetime.fromtimestamp(time, UTC).strftime(form)
