"""Random specifications, random traces of them, and an oracle that enumerates all runs with the prover's evaluator."""

from itertools import product

from kubeproof.conformance.validation.events import Event, Header
from kubeproof.models.logic.actions import ANY, Action
from kubeproof.models.logic.evaluator import after, evaluate
from kubeproof.models.logic.formulas import Element, Function, Relation, Variable, exists, forall, iff, ite
from kubeproof.models.logic.rewriting import closed, symbols_of
from kubeproof.models.logic.specification import Kind, Specification
from kubeproof.models.logic.structures import Structure


class Node(Element):
    pass


class Term(Element, ordered=True):
    pass


UNIVERSES = {Node: ("a", "b", "c"), Term: (0, 1)}
SORTS = {"node": ["a", "b", "c"], "term": [0, 1]}


class Generator:
    """Makes one specification. Unless it `is_simple`, its formulas are nested and its initial states many."""

    def __init__(self, random, is_simple):
        self.random = random
        self.depth = 1 if is_simple else 2
        spec = self.spec = Specification("generated", "", (Node, Term))
        self.first = spec.constant("first", Term)
        self.chosen = spec.relation("chosen", Node, rigid=True)
        self.flag = spec.relation("flag")
        self.up = spec.relation("up", Node)
        self.seen = spec.relation("seen", Node, Term)
        self.term = spec.function("term", Node, to=Term)
        self.leader = spec.function("leader", to=Node)
        self.size = spec.size("size", Node, lambda n: self.up(n))
        self.is_simple = is_simple
        self._add_start()
        for number in range(4):
            self._add_action(f"act{number}")
        if random.random() < 0.5:
            self._add_properties()

    def _add_start(self):
        spec = self.spec
        choose = self.random.choice
        if choose([True, False, False]):
            spec.axiom("first", forall(Term, lambda t: self.first <= t), "")
        spec.axiom("one", forall(Node, lambda n, m: (self.chosen(n) & self.chosen(m)) >> (n == m)), "")
        spec.init("flag", choose([~self.flag(), ~self.flag(), self.flag() | ~self.flag()]))
        ups = [lambda n: ~self.up(n), lambda n: iff(self.up(n), self.chosen(n)), lambda n: self.up(n) >> self.flag()]
        spec.init("up", forall(Node, ups[0] if self.is_simple else choose(ups)))
        seen = [lambda n, t: ~self.seen(n, t), lambda n, t: ~self.seen(n, t), lambda n, t: iff(self.seen(n, t), t == self.first)]
        spec.init("seen", forall(Node, Term, choose(seen)))
        terms = [lambda n, _: self.term(n) == self.first, lambda n, t: self.term(n) <= t, lambda n, t: t <= self.term(n)]
        spec.init("term", forall(Node, Term, choose([terms[0], *terms])))

    def _add_action(self, name):
        random = self.random
        sorts = random.choice([(), (Node,), (Node,), (Node, Term), (Node, Node)])
        scope = [Variable(f"p{number}", sort) for number, sort in enumerate(sorts)]
        action = self.spec.actions[name] = Action(name, tuple(scope), "")
        for number in range(random.choice([1, 1, 2])):
            action.require(self.make_formula(scope, random.randrange(self.depth + 1)), f"guard{number}")
        for symbol in random.sample([self.flag, self.up, self.seen, self.term, self.leader], random.choice([1, 1, 2])):
            place = tuple(ANY if random.random() < 0.1 else self.make_term(sort, scope, 0) for sort in symbol.sorts)
            if symbol.sorts and random.random() < 0.1 * self.depth:
                self._set(action, symbol, scope)
            elif isinstance(symbol, Function):
                action.assign(symbol, place, self.make_term(symbol.result, scope, 1))
            else:
                random.choice([action.add, action.add, action.remove])(symbol, *place)

    def _set(self, action, symbol, scope):
        def make(*place):
            if isinstance(symbol, Function):
                return self.make_term(symbol.result, [*scope, *place], 2)
            return ite(self.make_formula([*scope, *place], 1), self.make_formula([*scope, *place], 1), symbol(*place))

        action.set(symbol, (lambda x: make(x)) if len(symbol.sorts) == 1 else (lambda x, y: make(x, y)))

    def _add_properties(self):
        before = self.make_formula([], 1)
        node = Variable("n", Node)
        of_node = self.make_formula([node], 1)
        other = self.make_formula([], 0)

        def invariant(n: Node, t: Term):
            return self.make_formula([n, t], 2) | ~self.random.choice([self.seen(n, t), self.up(n), self.flag()])

        def stays(after):
            return closed((node,), (before & of_node) >> after(of_node))

        def progresses(after):
            return before | after(other) | after(self.flag())

        self.spec.invariant(invariant)
        self.spec.step()(self.random.choice([stays, progresses]))

    def make_term(self, sort, scope, depth):
        random = self.random
        variables = [variable for variable in scope if variable.sort is sort]
        if variables and random.random() < 0.85:
            return random.choice(variables)
        if depth and random.random() < 0.3:
            return ite(self.make_formula(scope, depth - 1), self.make_term(sort, scope, 0), self.make_term(sort, scope, 0))
        if sort is Node:
            return self.leader()
        return self.first if random.random() < 0.5 else self.term(self.make_term(Node, scope, 0))

    def make_formula(self, scope, depth):
        random = self.random
        kind = random.randrange(5) if depth else None
        if kind in (0, 1):
            left = self.make_formula(scope, depth - 1)
            right = self.make_formula(scope, depth - 1)
            return left & right if kind else left | right
        if kind in (2, 3):
            quantifier = forall if kind == 2 else exists
            return quantifier(
                random.choice([Node, Term]), lambda x: self.make_formula([*scope, x], max(1, depth - 1) - random.randrange(2))
            )
        node = self.make_term(Node, scope, depth)
        term = self.make_term(Term, scope, depth)
        atoms = [self.flag(), self.up(node), self.up(node), self.seen(node, term), self.seen(node, term)]
        if not self.is_simple:
            atoms += [self.chosen(node), node == self.make_term(Node, scope, 0), term <= self.make_term(Term, scope, 0)]
            atoms += [self.size() <= 1]
        atom = random.choice(atoms)
        return ~atom if random.random() < 0.5 else atom


def list_places(sorts):
    return [*product(*[UNIVERSES[sort] for sort in sorts])]


def list_initial_states(spec):
    """Give the symbols all their values in turn, and drop a partial state as soon as a condition is false."""
    states = [({}, {})]
    conditions = [*[axiom.formula for axiom in spec.axioms.values()], *spec.initially.values()]
    for count, symbol in enumerate(spec.symbols, 1):
        places = list_places(symbol.sorts)
        if isinstance(symbol, Relation):
            tables = [
                {place for place, bit in zip(places, bits, strict=True) if bit} for bits in product((0, 1), repeat=len(places))
            ]
            states = [(true | {symbol: table}, values) for true, values in states for table in tables]
        else:
            tables = [dict(zip(places, row, strict=True)) for row in product(UNIVERSES[symbol.result], repeat=len(places))]
            states = [(true, values | {symbol: table}) for true, values in states for table in tables]
        for condition in conditions:
            if symbol in symbols_of(condition) and {*symbols_of(condition)} <= {*spec.symbols[:count]}:
                states = [state for state in states if evaluate(condition, Structure.known(UNIVERSES, *state))]
    return [Structure.known(UNIVERSES, *state) for state in states]


def list_steps(spec, state, names):
    for name in names:
        action = spec.actions[name]
        for place in list_places([parameter.sort for parameter in action.parameters]):
            values = dict(zip(action.parameters, place, strict=True))
            if all(evaluate(guard, state, values) for guard in action.guards.values()):
                yield action, values


def read_cells(state, symbol):
    if isinstance(symbol, Function):
        return state.values[symbol]
    return {place: place in state.true[symbol] for place in list_places(symbol.sorts)}


def nest(cells):
    if () in cells:
        return cells[()]
    keys = dict.fromkeys(place[0] for place in cells)
    return {key: nest({place[1:]: value for place, value in cells.items() if place[0] == key}) for key in keys}


def flatten(symbol, value, prefix=()):
    if isinstance(value, dict):
        return {place: inner for key in value for place, inner in flatten(symbol, value[key], (*prefix, key)).items()}
    if isinstance(value, list):
        return {prefix + rest: [*rest] in value for rest in list_places(symbol.sorts[len(prefix) :])}
    return {prefix: value}


def make_logs(spec, starts, random):
    """Return the logs of a random run, with omissions, and often with a mistake."""
    state = random.choice(starts)
    hidden = random.sample([*spec.actions], random.choice([0, 0, 1, 2]))
    initial = {symbol.name: nest(read_cells(state, symbol)) for symbol in spec.symbols if random.random() < 0.6}
    logs = [[] for _ in range(random.choice([1, 1, 2, 3]))]
    for line in range(2, random.randrange(4, 9)):
        steps = [*list_steps(spec, state, spec.actions)]
        if not steps or random.random() < 0.15:
            action = random.choice([*spec.actions.values()])
            values = {parameter: random.choice(UNIVERSES[parameter.sort]) for parameter in action.parameters}
        else:
            action, values = random.choice(steps)
        before = state
        state = after(action, state, values)
        if action.name not in hidden or line == 2:
            random.choice(logs).append(make_event(spec, line, action, values, before, state, random))
    logs[0].insert(0, Header("log", 1, SORTS, initial, hidden, random.choice([None, None, 1, 2])))
    return logs


def make_event(spec, line, action, values, before, state, random):
    logged = {}
    changed = {}
    for symbol in random.sample(spec.symbols[2:], random.choice([0, 0, 1, 2])):
        cells = dict(read_cells(state, symbol))
        if random.random() < 0.1:
            cells[random.choice([*cells])] = random.choice(
                UNIVERSES[symbol.result] if isinstance(symbol, Function) else (True, False)
            )
        differences = {place: value for place, value in cells.items() if value != read_cells(before, symbol)[place]}
        style = random.randrange(3)
        if style == 0 and (symbol.sorts or differences):
            changed[symbol.name] = nest(differences)
        elif style == 1 and symbol.sorts and isinstance(symbol, Relation):
            logged[symbol.name] = [[*place] for place in cells if cells[place]]
        else:
            logged[symbol.name] = nest(dict([random.choice([*cells.items()])]))
    unchanged = random.random() < 0.05 or ()
    if random.random() < 0.25:
        return Event("log", line, None, {}, logged, changed, unchanged, step=random.random() < 0.9)
    arguments = {parameter.name: value for parameter, value in values.items() if random.random() < 0.7}
    return Event("log", line, action.name, arguments, logged, changed, unchanged)


def fits(spec, event, before, state):
    for symbol in spec.symbols:
        given = {}
        for values in (event.state, event.changed):
            if symbol.name in values:
                given |= flatten(symbol, values[symbol.name])
        if symbol.name in event.changed or (event.unchanged and symbol.name not in event.state):
            given = read_cells(before, symbol) | given
        if not given.items() <= read_cells(state, symbol).items():
            return False
    return True


def count_explained(spec, starts, logs, properties):
    """Return the most events that a run with the properties explains, or -1 without an initial state."""
    header = logs[0][0]
    logs = [[record for record in log if isinstance(record, Event)] for log in logs]

    def has_invariants(state):
        return all(evaluate(claim.formula(), state) for claim in properties if claim.kind is not Kind.STEP)

    def list_successors(state, names, arguments):
        for action, values in list_steps(spec, state, names):
            if arguments.items() <= {parameter.name: value for parameter, value in values.items()}.items():
                claims = [closed(claim.variables, claim.across_action(action)) for claim in properties if claim.kind is Kind.STEP]
                following = after(action, state, values)
                if has_invariants(following) and all(evaluate(claim, state, values) for claim in claims):
                    yield following

    first = Event("log", 1, state=header.initial)
    unvisited = [((0,) * len(logs), 0, state) for state in starts if fits(spec, first, state, state) and has_invariants(state)]
    visited = set()
    most = -1
    while unvisited:
        positions, depth, state = unvisited.pop()
        if (positions, depth, state.identify()) in visited:
            continue
        visited.add((positions, depth, state.identify()))
        most = max(most, sum(positions))
        if most == sum(map(len, logs)):
            break
        if depth != header.gap:
            deeper = 0 if header.gap is None else depth + 1
            unvisited += [(positions, deeper, following) for following in list_successors(state, header.hidden, {})]
        for number, log in enumerate(logs):
            for event in log[positions[number] : positions[number] + 1]:
                states = [] if event.action else [state]
                if event.step:
                    states += list_successors(state, [event.action] if event.action else spec.actions, event.args)
                advanced = (*positions[:number], positions[number] + 1, *positions[number + 1 :])
                unvisited += [(advanced, 0, following) for following in states if fits(spec, event, state, following)]
    return most
