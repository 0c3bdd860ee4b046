"""A small specification with each kind of mechanism. `assumes` replaces the hypotheses of some claims."""

from kubeproof.spec import ENABLED, Element, Hypothesis, Liveness, Script, Specification, exists, forall, those

FENCING = Hypothesis("fencing", "a client starts only if no other writes", unmet=True)
MEMORY = Hypothesis("memory", "a client that has stopped stays stopped", unmet=True, fixed_in="1.36")
PROMPT = Hypothesis("prompt", "each client stops", unmet=True)


class Client(Element):
    pass


def build(**assumes):
    spec = Specification("writers", "Clients write one after the other.", (Client,))
    writes = spec.relation("writes", Client)
    known = spec.relation("known", Client)
    spec.init("nobody", forall(Client, lambda c: ~writes(c) & ~known(c)))
    spec.in_use(Client, known)

    @spec.action
    def start(do, c: Client):
        do.assume(FENCING, ~exists(Client, writes), "alone")
        do.add(writes, c)
        do.add(known, c)

    @spec.action
    def resume(do, c: Client):
        do.violate(MEMORY)
        do.require(known(c), "known")
        do.add(writes, c)

    @spec.action
    def stop(do, c: Client):
        do.require(writes(c), "writes")
        do.remove(writes, c)

    @spec.invariant
    def writers_are_known(c: Client):
        return writes(c) >> known(c)

    @spec.invariant(source="a test", assumes=assumes.get("one_writer", [FENCING, MEMORY]))
    def one_writer(c: Client, d: Client):
        """At most one client writes."""
        return (writes(c) & writes(d)) >> (c == d)

    live = Liveness(spec)
    live.start_anywhere("writers_are_known")
    live.stop("start", "resume")
    live.fair("stop", under=PROMPT)
    live.settles(
        "all_stop",
        "All clients stop.",
        ~exists(Client, writes),
        rank=[those(Client, writes)],
        helpful={"stop": ENABLED},
        source="a test",
        assumes=assumes.get("all_stop", [PROMPT]),
    )
    spec.needs(FENCING, "Two start.", breaks="one_writer", script=Script(["start", "start"], {}))
    spec.needs(MEMORY, "One resumes.", breaks="one_writer", script=Script(["start", "stop", "start", "resume"], {}))
    spec.needs(PROMPT, "One writes from the start, for ever.", breaks="all_stop", script=Script([], {}))
    return spec


writers = build()
