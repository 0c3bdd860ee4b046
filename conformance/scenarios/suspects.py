"""Ranks the places of impl/ that a counterexample has executed, by how likely they are to have caused its violation.

This is a heuristic, and no verdict depends on it. A line counts for more

- if few steps of the path execute it: what every request passes through has rarely decided this one,
- if it runs in the last step, or shortly before,
- if its function uses the words of the violated property, and
- if it belongs to the component that has sent the request, and not to the API server that has only obeyed.
"""

import linecache
import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from math import log, sqrt
from pathlib import PurePosixPath

from kubeproof.conformance.scenarios.executed import ROOT, Executed, Line

FILES_MAX = 6
SHARE_MIN = 0.1
"""A file is listed only with this share of the best one's score."""
SERVER = "apiserver"
"""After a request, the best file of this component is listed in any case."""
PREVIOUS_STEP, DECAY, OLD_STEP = 0.6, 0.85, 0.25
"""The weight of the step before the last, the factor for each earlier one, and the least weight."""
OTHER_COMPONENT = 0.3
CONSTRUCTOR = 0.3
"""A model builds a component anew from its state for each step."""
WORDS, FILE_NAME = 4.0, 1.0
"""What the function, and the name of a file, add at most by matching the words of the violation."""
LENGTH = 0.2
"""The exponent with which the executed lines of a function count."""
FURTHER_FUNCTION = 0.5
"""The factor by which each function of a file counts less than the next better one."""
_WORD = re.compile(r"[A-Z]?[a-z]{3,}")
_ENDING = re.compile(r"(?<=...)(ations?|ions?|ing|ies|ed|es|e|s|y)$")


def rank_files(executed: Executed, wording: str) -> list[Line]:
    """Return the most suspicious line of each of the most suspicious files, best first. `wording` describes the violation."""
    weights = _weigh_lines(executed.steps)
    functions = defaultdict[tuple[str, str], list[Line]](list)
    for line in weights:
        functions[line.file, line.function].append(line)
    stems = {name: _describe_function(lines) for name, lines in functions.items()}
    words = _weigh_words(_list_stems(wording), [*stems.values()])
    matches = _normalize({name: _match(words, own) for name, own in stems.items()})
    titles = _normalize({file: _match(words, _list_stems(PurePosixPath(file).stem)) for file, _ in functions})
    files = defaultdict[str, list[tuple[float, Line]]](list)
    for name, lines in functions.items():
        score = max(weights[line] for line in lines) * len(lines) ** LENGTH
        score *= (1 + WORDS * matches[name]) * (1 + FILE_NAME * titles[name[0]])
        if name[1].endswith("init__"):
            score *= CONSTRUCTOR
        if executed.sender and _get_component(name[0]) != _get_component(executed.sender.file):
            score *= OTHER_COMPONENT
        line = max(lines, key=lambda line: (weights[line], _match(words, _list_stems(_read(line))), -line.number))
        files[line.file].append((score, line))
    ranked = sorted(map(_sum_up, files.values()), reverse=True)
    chosen = [line for score, line in ranked[:FILES_MAX] if score >= SHARE_MIN * ranked[0][0]]
    if executed.sender and all(_get_component(line.file) != SERVER for line in chosen):
        # The request may have been right, and its acceptance wrong.
        chosen += [line for _, line in ranked if _get_component(line.file) == SERVER][:1]
    return chosen


def _weigh_lines(steps: Sequence[Sequence[Line]]) -> dict[Line, float]:
    """Return the product of how rare each line is, and how recently it has run."""
    steps = [step for step in steps if step]
    counts = Counter(line for step in steps for line in {*step})
    weights: dict[Line, float] = {}
    for distance, step in zip(range(len(steps) - 1, -1, -1), steps, strict=True):
        recency = max(OLD_STEP, PREVIOUS_STEP * DECAY ** (distance - 1)) if distance else 1
        weights |= {line: recency * log((len(steps) + 1) / counts[line]) for line in step}
    return weights


def _weigh_words(wanted: set[str], functions: Sequence[set[str]]) -> dict[str, float]:
    """Return how rare each wanted word is among the functions."""
    counts = Counter(word for words in functions for word in words & wanted)
    return {word: log((len(functions) + 1) / count) ** 2 for word, count in sorted(counts.items())}


def _match(weights: Mapping[str, float], words: set[str]) -> float:
    return sum(weight for word, weight in weights.items() if word in words) / sqrt(len(words) + 20)


def _normalize[Key](scores: Mapping[Key, float]) -> dict[Key, float]:
    best = max(scores.values(), default=0) or 1
    return {key: score / best for key, score in scores.items()}


def _describe_function(lines: Sequence[Line]) -> set[str]:
    """Return the words in the names of a function and its file, and in its executed lines."""
    return _list_stems(" ".join([PurePosixPath(lines[0].file).stem, lines[0].function, *map(_read, lines)]))


def _read(line: Line) -> str:
    return linecache.getline(str(ROOT / line.file.removeprefix("impl/")), line.number)


def _list_stems(text: str) -> set[str]:
    return {_ENDING.sub("", word.lower()) for word in _WORD.findall(text)}


def _get_component(file: str) -> str:
    return file.split("/")[1]


def _sum_up(functions: Iterable[tuple[float, Line]]) -> tuple[float, Line]:
    """Return the score of a file, and the line of its best function."""
    ranked = sorted(functions, reverse=True)
    return sum(score * FURTHER_FUNCTION**rank for rank, (score, _) in enumerate(ranked)), ranked[0][1]
