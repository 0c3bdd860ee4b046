"""Finds the scenarios that ship by the words of a question, for `kubeproof help`.

A description is one or two sentences, so it never has all words of a question, as the search of the manual demands. Instead, a
word counts the more, the fewer scenarios have it, and a scenario must have a large share of what was asked.
"""

import math
import re
from collections import Counter
from functools import cache

from kubeproof.conformance.cli import manual
from kubeproof.conformance.cli.manual import Entry
from kubeproof.conformance.cli.vocabulary import FILLERS, GENERAL_TOPICS, SYNONYMS, drop_ending

RELATED = (
    "etcd store",
    "backup snapshot",
    "informer cache lister reflector",
    "stale lag behind outdated",
    "failover successor takeover",
    "duplicate twice again extra surplus double",
    "crash die dies kill",
    "pause freeze frozen hang stall",
    "partition isolate disconnect unreachable",
    "delete deletion remove gone",
    "late delay slow",
    "lose lost loss",
    "response answer reply",
    "list relist",
    "bind bound",
    "rollout rolling",
    "claim pvc",
    "budget pdb",
    "clock skew drift",
    "forever permanently stuck",
)
"""Words that mean the same in a question and in a description."""
IGNORED = FILLERS.union(GENERAL_TOPICS, "after before but happen happens one other still up why".split())  # noqa: SIM905
SHOWN = 3
SHARE_MIN = 0.5
"""How much of a question's weight a scenario must have. A word that no scenario has weighs as much as a rare one."""
NEAR = 0.75
"""The share of the best score that another scenario needs to be shown, too."""
WORDS_MIN = 3
"""Fewer words in common are chance. A shorter phrase, such as "exit code", is usually about kubeproof."""
USUAL_LENGTH = 16
"""The stems of a typical description. A longer one has more of any question by chance."""


def find_scenarios(text: str) -> list[Entry]:
    """Return the scenarios that are nearest to a question or a phrase, the best first."""
    asked = _collect_stems(text)
    if len(asked) < WORDS_MIN:
        return []
    described = _describe_scenarios()
    frequency = Counter(stem for _, stems in described for stem in stems)
    weights = {stem: math.log(len(described) / max(frequency[stem], 2)) for stem in asked}
    scored = []
    for scenario, stems in described:
        weight = sum(weights[stem] for stem in sorted(asked & stems))
        if len(asked & stems) >= WORDS_MIN and weight >= SHARE_MIN * sum(weights.values()):
            scored.append((weight / (3 + len(stems) / USUAL_LENGTH), scenario))
    scored.sort(key=lambda pair: -pair[0])
    return [scenario for score, scenario in scored[:SHOWN] if score >= NEAR * scored[0][0]]


def format_scenarios(scenarios: list[Entry]) -> list[str]:
    """Return the command and the description of each scenario."""
    lines = ["Scenarios that are nearest to your words:"] if scenarios else []
    for scenario in scenarios:
        lines += [f"  kubeproof explore {scenario.ids[0]}", f"    {_get_description(scenario)}"]
    return lines


def _get_description(scenario: Entry) -> str:
    return scenario.cells.get("what happens") or scenario.cells.get("what is wrong", "")


@cache
def _describe_scenarios() -> list[tuple[Entry, set[str]]]:
    return [(each, _collect_stems(f"{each.ids[0]} {_get_description(each)}")) for each in manual.list_scenarios()]


def _collect_stems(text: str) -> set[str]:
    """Return the stems of the words. Neighbours that are one name, such as "API server", count as that."""
    text = re.sub(r"\bapi[ -]server", "apiserver", text.lower())
    text = re.sub(r"\b(new|next) leader|\btak(es?|en|ing) over|\bleader change", "successor leader", text)
    return {_stem(word) for word in re.findall(r"[a-z0-9]+", text) if word not in IGNORED}


@cache
def _stem(word: str) -> str:
    stem = drop_ending(word)
    return _list_groups().get(stem, stem)


@cache
def _list_groups() -> dict[str, str]:
    """Return for each stem the one that stands for its group."""
    groups: dict[str, str] = {}
    for words in (*map(str.split, RELATED), *SYNONYMS):
        stems = [*map(drop_ending, words)]
        groups |= dict.fromkeys(stems, next((groups[stem] for stem in stems if stem in groups), stems[0]))
    return groups
