"""What `conform store` and `record etcd` say about members and faults. Presenters use it, so it must not import gRPC."""

from collections.abc import Iterator, Sequence

from kubeproof.conformance.run.results.details.store import StoreMoment
from kubeproof.conformance.run.settings.names import join_names


def describe_alias(alias: str, first: str) -> str:
    """Say that two URLs count as one member."""
    if alias == first:
        return f"{alias} is given more than once, and counts as one member"
    return f"{alias} identifies itself as the same member as {first}, so they count as one"


def describe_snapshots(rounds: Sequence[tuple[str, Sequence[str] | None]]) -> Iterator[str]:
    """Say whether each fault has caused a snapshot. Each round has its name, and the receivers if they are known."""
    for fault in dict.fromkeys(name for name, _ in rounds):
        known = [urls for name, urls in rounds if name == fault and urls is not None]
        if receivers := join_names(url for urls in known for url in urls):
            yield f"the fault {fault} has made {receivers} catch up from a snapshot"
        elif known:
            yield f"no member has reported a snapshot under the fault {fault}, so it has not tested the recovery from one"
        else:
            yield f"the store does not tell whether the fault {fault} has caused a snapshot"


def describe_aims(moments: Sequence[StoreMoment]) -> Iterator[str]:
    """Say how many faults have hit each moment, and what the others need."""
    if counts := [f"{moment.reached} of {moment.tried} {moment.name}" for moment in moments if moment.tried]:
        yield f"faults that hit their moment: {', '.join(counts)}"
    for lacking in dict.fromkeys(moment.lacking for moment in moments if moment.lacking):
        omitted = ", ".join(f"a fault {moment.name}" for moment in moments if moment.lacking == lacking)
        yield f"not tried without {lacking}: {omitted}"
