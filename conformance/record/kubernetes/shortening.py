"""Finds the requests of a script that a difference needs, by sending parts of the script to the server again."""

import json
from collections.abc import Callable, Iterable

from msgspec import structs

from kubeproof.conformance.histories.explain import minimize_conflict
from kubeproof.conformance.record.kubernetes.cleanup import NAMESPACES
from kubeproof.conformance.record.kubernetes.story import Line, RequestScript
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.references import REFERENCE

ATTEMPTS_MAX = 30


def shorten_script(script: RequestScript, last: int, differs: Callable[[RequestScript], bool]) -> None:
    """Call `differs` with ever shorter parts of a script. Each ends with request `last`, which has the difference."""
    *earlier, final = script.lines[: last + 1]
    kept = [line for line in earlier if (line.step.method, line.step.path) == ("POST", NAMESPACES)][:1]

    def is_enough(lines: list[Line]) -> bool:
        return differs(_select_lines(script, [*kept, *lines, final]))

    # A read changes nothing, unless it is a pause.
    candidates = [line for line in earlier if line not in kept and (line.is_write or line.shown.get("note") == "pause")]
    if is_enough(candidates):
        minimize_conflict(candidates, is_enough, ATTEMPTS_MAX)


def _select_lines(script: RequestScript, lines: Iterable[Line]) -> RequestScript:
    """Return a script with some lines, and with those that they refer to."""
    needed: set[int] = set()
    waiting = [*lines]
    while waiting:
        step = (line := waiting.pop()).step
        if step.i not in needed:
            needed.add(step.i)
            waiting += [script.lines[int(number)] for number, _ in REFERENCE.findall(json.dumps(line.shown))]
            waiting += [each for each in script.lines[: step.i] if step.close and each.step.open_ == step.close][-1:]
    numbers = {old: new for new, old in enumerate(sorted(needed))}
    selected = [_renumber(script.lines[old], numbers) for old in numbers]
    return script._replace(identity=structs.replace(script.identity, repeats=True), lines=selected)


def _renumber(line: Line, numbers: dict[int, int]) -> Line:
    parts = json.dumps({name: line.shown[name] for name in ("path", "headers", "body") if name in line.shown})
    renumbered = REFERENCE.sub(lambda found: f"{{{{{numbers[int(found[1])]}:{found[2]}}}}}", parts)
    return line.change(i=numbers[line.step.i], **json.loads(renumbered))
