"""Runs TLC on exported specifications, and counts their states without it.

KUBEPROOF_TLC is the path of tla2tools.jar, or another class path that contains TLC.
"""

import os
import re
import subprocess
from fractions import Fraction
from itertools import product

from kubeproof.models.logic import Action, Real, Relation, Structure
from kubeproof.models.logic.evaluator import after, evaluate
from kubeproof.models.logic.lassos import find_lasso
from kubeproof.models.logic.reachable import list_finite_guards, list_steps
from kubeproof.models.logic.satisfiable import violation
from kubeproof.models.logic.tla.instance import Instance, require_whole_numbers
from kubeproof.models.logic.tla.layout import capitalize
from kubeproof.models.logic.tla.module import Module
from kubeproof.models.logic.tla.values import InitialStates

TLC = os.environ.get("KUBEPROOF_TLC")
VIOLATED = r"Error: (Invariant \w+ is violated|Action property .* is violated|Temporal propert.* violated)"


def run_java(folder, *arguments, timeout=300):
    # Without this file TLC looks for a server that collects statistics.
    (folder / ".tlaplus").mkdir(exist_ok=True)
    (folder / ".tlaplus" / "esc.txt").write_text("NO_STATISTICS\n")
    options = [f"-Duser.home={folder}", f"-Djava.io.tmpdir={folder}", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]
    command = ["java", *options, "-cp", TLC, *arguments]
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=timeout).stdout


def run_tlc(folder, files, *options, timeout=300):
    for name, text in files.items():
        (folder / name).write_text(text)
    return run_java(folder, "tlc2.TLC", "-workers", "1", *options, next(iter(files)), timeout=timeout)


def read_state_count(output):
    """The number of states of a complete search without errors."""
    assert "No error has been found" in output, output
    return int(re.search(r"(\d+) distinct states found, 0 states left on queue\.\nThe depth", output)[1])


def write_mutant(spec, mutant):
    """The files for a mutant, in the instance of its script, with only the property that it breaks."""
    wrong = spec.mutated(mutant)
    script = require_whole_numbers(wrong, mutant.script)
    if mutant.breaks in spec.theorems:
        run = find_lasso(wrong, spec.theorems[mutant.breaks], script, 60).run
    else:
        run = violation(wrong, script, spec.properties[mutant.breaks], 60)
    files = Module(wrong, {}, Instance.of(wrong, run)).write_files()
    others = rf"(?m)^(INVARIANT|PROPERTY) (?!{capitalize(mutant.breaks)}(_\d)?$).*\n"
    return {name: re.sub(others, "", text) for name, text in files.items()}


def list_values(symbol, instance):
    places = list(product(*(instance.first.universes[sort] for sort in symbol.sorts)))
    if isinstance(symbol, Relation):
        choices = product((False, True), repeat=len(places))
        return [{place for place, holds in zip(places, choice, strict=True) if holds} for choice in choices]
    numbers = map(Fraction, range(-instance.max_number, instance.max_number + 1))
    results = numbers if symbol.result is Real else instance.first.universes[symbol.result]
    return [dict(zip(places, choice, strict=True)) for choice in product(results, repeat=len(places))]


def list_initial_states(spec, instance):
    first = instance.first
    initial = InitialStates.of(spec)
    if not instance.has_few_values(initial.free):
        return [first]
    define = Action("define", (), "")
    define.updates = initial.defined
    conditions = [*spec.initially.values(), *(axiom.formula for axiom in spec.axioms.values())]
    states = []
    for choice in product(*(list_values(symbol, instance) for symbol in initial.free)):
        chosen = dict(zip(initial.free, choice, strict=True))
        relations = {symbol: chosen.get(symbol, value) for symbol, value in first.true.items()}
        functions = {symbol: chosen.get(symbol, value) for symbol, value in first.values.items()}
        states.append(after(define, Structure.known(first.universes, relations, functions), {}))
    return [state for state in states if all(evaluate(condition, state) for condition in conditions)]


def count_states(spec, instance, limit=100_000):
    """The number of states that the evaluator reaches within the bound on numbers; None if they exceed the limit."""
    guards = list_finite_guards(spec)
    todo = list_initial_states(spec, instance)
    visited = {state.identify() for state in todo}
    while todo and len(visited) <= limit:
        for step in list_steps(guards, todo.pop()):
            numbers = [value for symbol, at in step.state.values.items() if symbol.result is Real for value in at.values()]
            key = step.state.identify()
            if key not in visited and all(abs(number) <= instance.max_number for number in numbers):
                visited.add(key)
                todo.append(step.state)
    return None if todo else len(visited)
