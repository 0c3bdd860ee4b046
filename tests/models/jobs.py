"""A small specification to try liveness on: a worker that may crash, with a queue of jobs."""

from types import SimpleNamespace

from kubeproof.models.logic import ANY, Action, Element, Liveness, Specification, exists, forall, those


class Job(Element):
    """A piece of work."""


class Worker(Element):
    """A process."""


def build() -> SimpleNamespace:
    """Return a new specification with its symbols, and its assumptions so far."""
    spec = Specification("jobs", "Jobs get done.", (Job, Worker), ({"job": 2, "worker": 1},))
    waits = spec.relation("waits", Job)
    up = spec.relation("up", Worker)
    queued = spec.relation("queued", Worker, Job)
    spec.init("idle", forall(Worker, Job, lambda w, j: ~waits(j) & ~up(w) & ~queued(w, j)))
    spec.in_use(Job, waits)
    backlog = spec.size("backlog", Job, waits)

    @spec.action
    def submit(do: Action, j: Job) -> None:
        """A user submits a job."""
        do.add(waits, j)
        do.add(queued, ANY, j)

    @spec.action
    def start(do: Action, w: Worker) -> None:
        """A worker starts. It lists the jobs."""
        do.require(~up(w), "is_down")
        do.add(up, w)
        do.set(queued, lambda v, j: queued(v, j) | ((v == w) & waits(j)))

    @spec.action
    def crash(do: Action, w: Worker) -> None:
        """A worker crashes."""
        do.remove(up, w)
        do.remove(queued, w, ANY)

    @spec.action
    def work(do: Action, w: Worker, j: Job) -> None:
        """A worker does a job."""
        do.require(up(w) & queued(w, j), "queued")
        do.remove(waits, j)
        do.remove(queued, w, j)

    @spec.invariant
    def nothing_is_forgotten(w: Worker, j: Job):
        return (up(w) & waits(j)) >> queued(w, j)

    live = Liveness(spec)
    live.stop("submit", "crash")
    live.fair("start")
    live.fair("work", "w j")
    down = ~exists(Worker, up)
    live.settles("is_up", "A worker stays up.", ~down, rank=[those(down)], helpful={"start": lambda: down})
    me = live.the("me", Worker, up)
    live.settles(
        "all_done",
        "All jobs get done.",
        backlog() == 0,
        rank=[backlog()],
        helpful={"work": lambda w, j: (w == me) & waits(j)},
        source="the purpose of a queue",
    )
    return SimpleNamespace(spec=spec, live=live, me=me, waits=waits, up=up, queued=queued, backlog=backlog)
