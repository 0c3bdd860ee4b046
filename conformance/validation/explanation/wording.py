"""Says why an event of a real system is rejected in the words of that system, without the steps and formulas of a specification.

The reader of the real format supplies the words: what each event `says`, and a `Wording` in its header.
"""

from collections.abc import Iterator

from kubeproof.conformance.validation.evaluation.tables import OPEN
from kubeproof.conformance.validation.events import Event, Wording
from kubeproof.conformance.validation.explanation.obstacles import Obstacle, format_value


def word_rejection(specification: str, wording: Wording, event: Event, obstacle: Obstacle) -> str:
    """Return what the event claims, what contradicts it, and the name of the false guard, by which users can look it up."""
    sentence = _word_contradiction(specification, wording, event, obstacle)
    return f"{sentence} (guard {obstacle.guard})" if obstacle.guard else sentence


def _word_contradiction(specification: str, wording: Wording, event: Event, obstacle: Obstacle) -> str:
    if obstacle.guard in wording.guards:
        return f"{event.says}, but {wording.guards[obstacle.guard].format_map(event.args)}"
    if event.objection:
        return f"{event.says}, but {event.objection}"
    facts = " and ".join(dict.fromkeys(_word_values(wording, obstacle)))
    if not facts:
        return f"{event.says}, which the specification {specification} forbids"
    if obstacle.guard:
        return f"{event.says}, but {facts}"
    return f"{event.says}, but according to the earlier events, {facts}"


def _word_values(wording: Wording, obstacle: Obstacle) -> Iterator[str]:
    for (symbol, place), value in obstacle.cells.items():
        clause = wording.values.get(f"not {symbol.name}" if value is False else symbol.name)
        if clause and value is not OPEN:
            yield clause.format(*map(format_value, place), value=format_value(value))
