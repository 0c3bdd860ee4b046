"""Reads what traces/specifications/NAME.yaml claims about the real traces of a specification, and counts what is covered."""

from collections.abc import Collection, Sequence
from fnmatch import filter as filter_names
from pathlib import Path
from typing import NamedTuple

import yaml
from msgspec import Struct

from kubeproof.conformance.check.coverage.edits import Change
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.configuration import InvalidKey, convert
from kubeproof.conformance.run.settings.names import suggest_similar
from kubeproof.models import catalogue
from kubeproof.models.logic.specification import Specification

FOLDER = Path(__file__).parents[3] / "traces/specifications"


class Recording(Struct, forbid_unknown_fields=True):
    """A run of the real components, which the specification accepts."""

    files: list[str]
    """Its files, relative to the claims. Several are checked as with --merge."""
    actions: list[str] = []
    """Actions that occur in it."""
    environment: list[str] = []
    """Further actions, which occur in writes about which `kubeproof check` does not decide (environment.py)."""
    cache_lag: float | None = None
    """The seconds of --cache-lag, for it and its edits."""
    replayed: bool = False
    """Whether its file has steps of Raft members, which the reference replays (replayed.py)."""
    outside: bool = False
    """Whether it breaks a hypothesis: a run explains it, but the verdict is `unknown`."""


class Edit(Struct, forbid_unknown_fields=True):
    """A wrong trace that one guard alone rejects."""

    says: str
    """What goes wrong in it."""
    file: str
    """The file of a recording that is changed."""
    changes: list[Change]
    environment: bool = False
    """Whether the wrong write is one of the environment."""


class Unseen(Struct, forbid_unknown_fields=True):
    """Actions and guards that no trace can show."""

    names: list[str]
    """Patterns such as `crash.*`, which stand for what has no evidence. An action stands for its guards, too."""
    because: str


class Claims(Struct, forbid_unknown_fields=True):
    """The evidence for one specification."""

    recordings: list[Recording] = []
    guards: dict[str, Edit] = {}
    """The edit for each guard, by "action.guard"."""
    unseen: list[Unseen] = []

    def list_actions(self) -> list[str]:
        """Return the actions that occur in some recording."""
        return [*dict.fromkeys(action for each in self.recordings for action in (*each.actions, *each.environment))]

    def get_recording(self, edit: Edit) -> Recording:
        """Return the recording that an edit changes."""
        return next(recording for recording in self.recordings if edit.file in recording.files)


class Tally(NamedTuple):
    """The actions or the guards of a specification, by their evidence."""

    covered: list[str]
    unseen: dict[str, str]
    """Those that no trace can show, with the reasons."""
    open: list[str]
    """Those that have neither evidence nor a reason."""

    @property
    def total(self) -> int:
        """The number of all of them."""
        return len(self.covered) + len(self.unseen) + len(self.open)


class Coverage(NamedTuple):
    """What the claims cover, if they are true."""

    actions: Tally
    guards: Tally


def list_recorded() -> list[str]:
    """Return the names of the specifications that have recordings, in the order of the catalogue. Others have only reasons."""
    paths = [FOLDER / f"{name}.yaml" for name in catalogue.NAMES]
    return [path.stem for path in paths if path.exists() and "recordings:" in path.read_text().splitlines()]


def load_claims(spec: Specification, folder: Path = FOLDER) -> Claims:
    """Return the claims about a specification, which are empty if it has no file. Raises InvalidInput."""
    path = folder / f"{spec.name}.yaml"
    if not path.exists():
        return Claims()
    try:
        claims = convert(yaml.load(path.read_bytes(), getattr(yaml, "CSafeLoader", yaml.SafeLoader)), Claims)
    except InvalidKey as error:
        raise InvalidInput(str(path), None, error.describe()) from None
    except yaml.YAMLError as error:
        raise InvalidInput(str(path), None, f"expected YAML: {' '.join(str(error).split())}") from None
    if problem := _find_problem(spec, claims):
        raise InvalidInput(str(path), None, problem)
    return claims


def measure_coverage(spec: Specification, claims: Claims) -> Coverage:
    """Return which actions and guards have evidence, which a reason, and which neither."""
    actions = _tally([*spec.actions], claims.list_actions(), claims.unseen)
    return Coverage(actions, _tally(_list_guards(spec), claims.guards, claims.unseen))


def _list_guards(spec: Specification) -> list[str]:
    return [f"{action.name}.{guard}" for action in spec.actions.values() for guard in action.guards]


def _tally(names: Sequence[str], covered: Collection[str], unseen: Sequence[Unseen]) -> Tally:
    rest = [name for name in names if name not in covered]
    reasons: dict[str, str] = {}
    for entry in unseen:
        for pattern in entry.names:
            for name in _match(rest, pattern):
                reasons.setdefault(name, entry.because)
    return Tally([name for name in names if name in covered], reasons, [name for name in rest if name not in reasons])


def _match(names: Sequence[str], pattern: str) -> list[str]:
    return [*filter_names(names, pattern), *filter_names(names, f"{pattern}.*")]


def _find_problem(spec: Specification, claims: Claims) -> str | None:
    guards = _list_guards(spec)
    actions = claims.list_actions()
    for action in actions:
        if action not in spec.actions:
            return f"recordings: expected an action of {spec.name}, got {action!r}{suggest_similar(action, spec.actions)}"
    for guard, edit in claims.guards.items():
        if guard not in guards:
            return f"guards: expected a guard of {spec.name}, got {guard!r}{suggest_similar(guard, guards)}"
        if not any(edit.file in recording.files for recording in claims.recordings):
            return f"guards: {guard}: expected a file of a recording, got {edit.file!r}"
    rest = [name for name in [*spec.actions, *guards] if name not in actions and name not in claims.guards]
    for entry in claims.unseen:
        for pattern in entry.names:
            if pattern in actions or not _match(rest, pattern):
                return f"unseen: expected an action or a guard of {spec.name} without evidence, got {pattern!r}"
    return None
