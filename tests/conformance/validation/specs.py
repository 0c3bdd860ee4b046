"""Small specifications for the tests of trace validation. `--spec` can name each as specs.py:NAME."""

from kubeproof.spec import ANY, Element, Real, Specification, exists, forall


class Node(Element):
    pass


class Role(Element):
    pass


class Term(Element, ordered=True):
    pass


class Index(Element, ordered=True):
    pass


barrier = Specification("barrier", "No node leaves before all have arrived.", (Node,))
arrived = barrier.relation("arrived", Node)
heard = barrier.relation("heard", Node)
left = barrier.relation("left", Node)
is_open = barrier.relation("is_open")
is_broken = barrier.relation("is_broken")
barrier.init("start", ~is_open() & ~is_broken() & forall(Node, lambda n: ~arrived(n) & ~heard(n) & ~left(n)))


@barrier.action
def arrive(do, n: Node):
    do.require(~arrived(n), "once")
    do.add(arrived, n)


@barrier.action
def hear(do, n: Node):
    do.require(arrived(n), "has_arrived")
    do.add(heard, n)


@barrier.action
def release(do):
    do.require(~is_broken(), "intact")
    do.require(forall(Node, heard), "heard_all")
    do.add(is_open)


@barrier.action
def give_up(do):
    do.require(~is_open(), "still_closed")
    do.add(is_broken)


@barrier.action
def leave(do, n: Node):
    do.require(is_open(), "released")
    do.add(left, n)


@barrier.action
def rest(do):
    pass


@barrier.invariant
def waits(n: Node, m: Node):
    return left(n) >> arrived(m)


careless = Specification("careless", "Its guards do not keep its properties.", (Node, Real))
owns = careless.relation("owns", Node)
total = careless.integer("total")
careless.init("start", (total() == 0) & forall(Node, lambda n: ~owns(n)))


@careless.action
def take(do, n: Node):
    do.add(owns, n)


@careless.action
def count_up(do):
    do.assign(total, (), total() + 1)


@careless.action
def count_down(do):
    do.require(total() > 0, "positive")
    do.assign(total, (), total() - 2)


@careless.invariant
def exclusive(n: Node, m: Node):
    return (owns(n) & owns(m)) >> (n == m)


@careless.step()
def never_negative(after):
    return after(total()) >= 0


timer = Specification("timer", "An alarm rings after its timeout.", (Node, Real))
timeout = timer.constant("timeout", Real)
waited = timer.function("waited", to=Real)
timer.axiom("positive", timeout > 0, "a timeout takes time")
timer.init("start", waited() == 0)


@timer.action
def wait(do, d: Real):
    do.require((d > 0) & (d <= 1), "at_most_a_second")
    do.assign(waited, (), waited() + d)


@timer.action
def ring(do):
    do.require(waited() == timeout, "is_due")
    do.assign(waited, (), 0)


voting = Specification("voting", "Its state has the shapes of Quint's values.", (Node, Role, Term, Index))
follower = voting.constant("follower", Role)
candidate = voting.constant("candidate", Role)
role = voting.function("role", Node, to=Role)
term = voting.function("term", Node, to=Term)
voted_for = voting.relation("voted_for", Node, Node)
log = voting.relation("log", Node, Index, Term)
request = voting.relation("request", Node, Term)
link = voting.relation("link", Node, Node)
voting.init("start", forall(Node, Term, lambda n, t: (role(n) == follower) & ~request(n, t)))


@voting.action
def start_campaign(do, n: Node, t: Term):
    do.require(term(n) < t, "newer")
    do.require(exists(Node, lambda m: link(n, m)), "connected")
    do.assign(role, (n,), candidate)
    do.assign(term, (n,), t)
    do.remove(voted_for, n, ANY)
    do.add(voted_for, n, n)
    do.add(request, n, t)
