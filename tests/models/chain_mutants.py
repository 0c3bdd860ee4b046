"""Whether the theorem notices mistakes in the effects of the layers below it.

A mutant changes one update of one action at random: it omits the update, or changes one operator or one term in it. Updates of
ghosts stay as they are, because a mistake there is one of the proof. The links are then built again, and those obligations and
example runs of `prove end_to_end` are checked that contain the action, up to the first that fails.

If none fails, the theorem is proven of the mutant. `HARMLESS` must then say why that is right.
"""

import random
import runpy
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from typing import Any, NamedTuple

from kubeproof.conformance.proofs.chain import list_link_tasks, list_links
from kubeproof.models import catalogue
from kubeproof.models.logic import hints
from kubeproof.models.logic.counterexamples import InSmallUniverses
from kubeproof.models.logic.formulas import And, Apply, Equal, Function, Holds, LessOrEqual, Not, Or, Symbol, Variable
from kubeproof.models.logic.links import Link
from kubeproof.models.logic.obligations import Obligation, obligation
from kubeproof.models.logic.prover import SEARCH_S
from kubeproof.models.logic.rewriting import Update, children, with_children
from kubeproof.models.logic.satisfiable import run
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.strategy import Strategy
from kubeproof.models.logic.text import text
from kubeproof.models.logic.unbounded import Status

LAYERS = ("membership", "raft", "reads", "mvcc")

LOST_MESSAGE = "a message is lost or says less, which the network can cause anyway"
SAME_REVISION = "the revision that a restart derives is the stored one"
HARMLESS = {
    "membership.apply.applied": "a member may apply any of its committed entries",
    "membership.become_leader.candidate": "only a candidacy for the current term can win",
    "mvcc.compact_remove_tombstone.record": "a tombstone that stays only takes space",
    "mvcc.restart.applied_revision": SAME_REVISION,
    "mvcc.restart.current_revision": SAME_REVISION,
    "mvcc.restart.keep": "the choice of an earlier compaction stays valid, since its revision was stored",
    "mvcc.tell_revision.told_revision": "no guard reads it; an acknowledgement has the revision of its transaction",
    "raft.acknowledge_committed.acked": LOST_MESSAGE,
    "raft.pre_campaign.pre_vote_requested": "PreVote only decides who campaigns, and every campaign is safe",
    "raft.receive_known_append.acked": LOST_MESSAGE,
    "raft.receive_known_snapshot.committed": "a commit index may lag behind, and falls in a restart",
    "raft.receive_timeout_now.vote_granted": "a candidate that does not count its own vote needs more from others",
    "reads.restart.leader": "any leader may step down",
    "reads.restart.pending": "only the leader of a term responds to its reads, and is never elected in it again",
}
"""Why a mutant of this update ("layer.action.symbol") can leave the theorem true."""


class Mutant(NamedTuple):
    """Another update of a symbol in an action. None omits it."""

    layer: str
    action: str
    symbol: Symbol
    update: Update | None

    @property
    def place(self) -> str:
        return f"{self.layer}.{self.action}.{self.symbol.name}"

    def describe(self) -> str:
        if self.update is None:
            return f"{self.place} stays as it is"
        parameters = ", ".join(parameter.name for parameter in self.update.parameters)
        return f"{self.place}({parameters}) becomes {text(self.update.body)}"


def vary(expression: Any, terms: list[Any]) -> Iterator[Any]:
    """Yield the expressions that differ in one operator, or have one of the terms in place of another."""
    parts: tuple[Any, ...] = children(expression)
    match expression:
        case Variable() | Apply():
            yield from (term for term in terms if term.sort is expression.sort and text(term) != text(expression))
        case And():
            yield Or(parts)
        case Or():
            yield And(parts)
        case Not():
            yield expression.part
        case LessOrEqual():
            yield expression.left < expression.right
        case Equal() | Holds():
            yield ~expression
    for position, part in enumerate(parts):
        for changed in vary(part, terms):
            yield with_children(expression, (*parts[:position], changed, *parts[position + 1 :]))


def draw_mutants(count: int, seed: int) -> list[Mutant]:
    """Return different mutants. Each layer is equally likely, and so is each of its updates. One in five omits the update."""
    choose = random.Random(seed)
    found: dict[str, Mutant] = {}
    while len(found) < count:
        spec = catalogue.load(choose.choice(LAYERS))
        places = [(action, symbol) for action in spec.actions.values() for symbol in action.updates if not symbol.ghost]
        action, symbol = choose.choice(places)
        parameters, body = action.updates[symbol]
        values = [function() for function in spec.symbols if isinstance(function, Function) and not function.sorts]
        terms = [*action.parameters, *parameters, *(value for value in values if not value.symbol.ghost)]
        update = None
        if choose.random() >= 1 / 5:
            update = Update(parameters, choose.choice([*vary(body, terms)]))
        mutant = Mutant(spec.name, action.name, symbol, update)
        found[mutant.describe()] = mutant
    return list(found.values())


@contextmanager
def plant(mutant: Mutant) -> Iterator[None]:
    """Change the action itself, since the links refer to it."""
    action = catalogue.load(mutant.layer).actions[mutant.action]
    original = action.updates
    changed = {**original, mutant.symbol: mutant.update}
    action.updates = {symbol: update for symbol, update in changed.items() if update is not None}
    try:
        yield
    finally:
        action.updates = original


def find_failure(mutant: Mutant) -> str | None:
    """Return an obligation or an example run of the theorem that fails with the mutant, or None if there is none."""
    layer = catalogue.load(mutant.layer)
    shipped = list_links(catalogue.load(catalogue.THEOREM))
    used = dict.fromkeys(task.obligation for link in shipped for task in list_link_tasks(link) if task.spec == layer.name)
    with plant(mutant):
        if failure := find_unproven(layer, [name for name in used if name.startswith(f"{mutant.action}: ")]):
            return failure
        for name in (link.name for link in shipped if layer is link.lower or layer is link.upper):
            link = runpy.run_path(sys.modules[f"kubeproof.models.links.{name}"].__file__ or "")["link"]
            if failure := check_link(link, mutant):
                return failure
    return None


def check_link(link: Link, mutant: Mutant) -> str | None:
    """Return the first obligation or example run of a link that contains the mutated action, and fails."""
    action = catalogue.load(mutant.layer).actions[mutant.action]
    steps = {mutant.action, f"{mutant.layer}_{mutant.action}"}
    steps |= {step.name for step in link.steps if action in (step.lower, step.upper)}
    if failure := find_unproven(link.product, [name for name in link.list_obligations() if name.partition(": ")[0] in steps]):
        return failure
    for name, witness in link.product.witnesses.items():
        has_action = not steps.isdisjoint(step for step, _ in witness.script.calls())
        if has_action and run(link.product, witness.script, witness.reaches, SEARCH_S) is None:
            return f"impossible: {name}, in {link.name}"
    return None


def find_unproven(spec: Specification, names: list[str]) -> str | None:
    """Return an obligation that has a counterexample, or else one that the prover gives up on."""
    strategy = Strategy(load_hints(spec.name))
    doubted: list[Obligation] = []
    for name in names:
        claim = obligation(spec, name)
        if claim.is_hypothesis:
            continue
        status = strategy.first(claim).status
        if status is Status.REFUTED or (status is Status.UNKNOWN and has_counterexample(spec, claim)):
            return f"refuted: {name}, in {spec.name}"
        if status is Status.UNKNOWN:
            doubted.append(claim)
    for claim in doubted:
        status = strategy.later(claim).status
        if status is not Status.PROVED:
            return f"{status}: {claim.name}, in {spec.name}"
    return None


def has_counterexample(spec: Specification, claim: Obligation) -> bool:
    try:
        return InSmallUniverses(spec, spec.universes).search([claim], SEARCH_S, shrinks=False) is not None
    except TimeoutError:
        return False


load_hints = cache(hints.load)
