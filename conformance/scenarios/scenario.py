"""Loads and validates scenarios: YAML files that tell `kubeproof explore` which system to check, and what to expect.

    system: register
    size: {servers: 2, clients: 2}
    expected: violated
    property: reads_a_write

The valid sizes and options are the arguments of the system's `model` function, and `--set KEY=VALUE` overrides them. A scenario
may *pin* its number of states, so that any change of behaviour is noticed. One for a documented bug injects it by a *switch* of
the reference, and has a *control*: the same scenario without the bug, which must hold.
"""

import inspect
from annotationlib import Format
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import takewhile
from pathlib import Path
from typing import Any

import msgspec

from kubeproof.conformance.catalogue import (
    MAPS,
    MODELS,
    OF_KUBERNETES,
    SWEEP,
    find_system_of_bug,
    load_model_factory,
    locate_model_file,
)
from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.run.disk.files import read_small
from kubeproof.conformance.run.reading.ndjson import is_missing
from kubeproof.conformance.run.replay.former_mix import MIX, forget_mix
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.configuration import convert
from kubeproof.conformance.run.settings.failures import SEARCH, Engine, explain_unknown_failure, find_id
from kubeproof.conformance.run.settings.names import UnknownName, explain_unknown_key, explain_unknown_value, suggest_similar
from kubeproof.conformance.run.settings.releases import GivenRelease, check_release, choose_release, spell_release
from kubeproof.conformance.scenarios.reading import locate_errors, parse
from kubeproof.conformance.systems.kubernetes.rules.guarantees import find_ids, translate_id
from kubeproof.impl.release import DEFAULT_RELEASE, Release

FOLDER = Path(__file__).parent
QUICK, FULL, BUGS = GROUPS = ("quick", "full", "bugs")
"""Folders of scenarios: those that `kubeproof verify` explores, big ones, and those of documented bugs."""
SIZE_MAX = 64
BYTES_MAX = 1 << 16
"""The limit of sizes in bytes, whose names end in `_bytes`."""
FILE_BYTES_MAX = 1 << 20
RELEASE = "release="
"""The setting for which `--release` stands."""
OF_NODE = "node."
"""In `--set` and in a control, this prefix marks an option of the node."""


class Pinned(msgspec.Struct, forbid_unknown_fields=True):
    """The number of distinct states at this size. For a violated scenario, only levels up to the violation count.

    Sizes that are not in `size` are those of the scenario, and so is the `release`. If neither names one, it is the default.
    `expected` replaces the scenario's verdict in that release, as when the release has fixed its bug.

    With `since` in place of `release`, the count is also that of each later release, until another count of its size applies.
    """

    size: dict[str, int]
    states: int
    release: GivenRelease = None
    expected: Verdict | None = None
    since: GivenRelease = None


class Bug(msgspec.Struct, forbid_unknown_fields=True):
    """A documented bug that the scenario must find. The control run has no bugs, and the options and sizes in `control`.

    `reference` is the source, if the declaration of the scenario's bugs has none. For a bug in third-party code, the control
    run explores another `node`, in which the bug is fixed. `refused_by` maps specifications to the reason why they reject steps
    with the bug: a guard ("action.guard") that does not hold, or the relation or function that the step changes in another way.
    `effect` says what happens at the end of the counterexample, as in "with the bug, a second pod is created after 5 steps".
    """

    reference: str | None = None
    control: dict[str, bool | int | str] = {}
    node: str | None = None
    refused_by: dict[str, str] = {}
    effect: str | None = None


class Scenario(msgspec.Struct, forbid_unknown_fields=True):
    """The system to explore. `size` and `options` are the arguments of its model; `--set` changes them.

    If the system is a cluster of third-party nodes, `node` is their implementation, and `node_options` are its own options.
    `leaves_out` names properties that are not checked. All local steps must be steps of the specifications in `refines`. The
    hazards in `forbid` count as violations. Both lists may have goals of these specifications, as SPEC.THEOREM.
    """

    system: str
    expected: Verdict = Verdict.HOLDS
    size: dict[str, int] = {}
    options: dict[str, bool | str] = {}
    bugs: list[str] = []
    node: str | None = None
    leaves_out: list[str] = []
    property: str | None = None
    distinct: list[Pinned] = []
    bug: Bug | None = None
    refines: list[str] = []
    forbid: list[str] = []
    node_options: dict[str, bool | int | str] = {}
    release: GivenRelease = None
    """The release of Kubernetes, for the systems in which the reference stands in for it."""
    files: list[str] = []
    """For the systems `failover` and `sweep`, the files of a control plane and of workloads, relative to the scenario's file."""
    invariants: dict[str, Any] = {}
    """For the same systems, invariants in CEL, in the form of the configuration."""
    given: dict[str, Any] = {}
    """One workload of the `files`, as the model takes it. kubeproof writes this itself."""
    plane: dict[str, Any] = {}
    """The control plane of the `files`, likewise."""

    def format_settings(self) -> str:
        """Return the options and sizes that are in effect, as `--set` takes them."""
        parameters = inspect.signature(self.maker(), annotation_format=Format.FORWARDREF).parameters
        defaults = {key: parameter.default for key, parameter in parameters.items() if type(parameter.default) is str}
        settings = {key: value for key, value in {**defaults, **self.options, **self.size}.items() if value != ""}
        if find_effective_sizes := getattr(self.maker(), "find_effective_sizes", None):
            sizes = {key: parameter.default for key, parameter in parameters.items() if type(parameter.default) is int}
            settings |= find_effective_sizes(sizes | self.size, self.options)
        return _format_assignments(settings)

    def format_control(self) -> str:
        """Return the settings that remove the documented bug, as `--set` takes them, or nothing if that needs another node."""
        if self.bug is None or self.bug.node:
            return ""
        return _format_assignments(self.bug.control)

    def list_samples(self) -> list[dict[str, Any]]:
        """Return the objects that a Run must contain, since they are in a file of the user. Only a design has any."""
        return []

    def has_release(self) -> bool:
        """Return whether the reference stands in for a release of Kubernetes in this system."""
        return self.system in OF_KUBERNETES

    def find_release(self) -> Release | None:
        """Return the release that is explored, or None if the system is not Kubernetes. Raises InvalidInput."""
        return choose_release(self.release).model if self.has_release() else None

    def add_invariants(self, invariants: Mapping[str, Any]) -> Scenario:
        """Return the scenario with further invariants, which can change the number of its states. Raises InvalidInput."""
        if not invariants:
            return self
        if self.system not in ("failover", SWEEP):
            raise InvalidInput(
                "--always", None, f"expected invariants in CEL only for the system failover or sweep, got {self.system}"
            )
        return msgspec.structs.replace(self, invariants={**self.invariants, **invariants}, distinct=[])

    def get_pinned_count(self) -> int | None:
        """Return the number of states that is pinned for this size."""
        return next((count.states for count in self.distinct if count.size == self.size), None)

    def shrink_to_smallest(self) -> Scenario:
        """Return the scenario at the pinned size that has the fewest states."""
        pinned = min(self.distinct, key=lambda count: count.states, default=None)
        return self if pinned is None else msgspec.structs.replace(self, size=pinned.size)

    def expects(self, verdict: Verdict, broken: str | None) -> bool:
        """Return whether this is the expected outcome."""
        return self.expects_violation(broken) if verdict is Verdict.VIOLATED else verdict is self.expected

    def expects_violation(self, broken: str | None) -> bool:
        """Return whether a violation of this property is the expected outcome. Without a `property`, that of any is."""
        return self.expected is Verdict.VIOLATED and (self.property is None or broken in find_ids(self.property))

    def maker(self) -> Callable[..., Any]:
        """Return the function that builds the model, or the plan of a sweep. Its arguments are the sizes and options."""
        if self.system == SWEEP:
            from kubeproof.conformance.sweep.plan import make_plan  # It loads all of the reference.

            return make_plan
        if self.system not in MODELS:
            raise InvalidInput("system", None, explain_unknown_value(self.system, [*MODELS, SWEEP]))
        return load_model_factory(self.system)

    def model(self) -> Model:
        """Build the model at this size."""
        if self.system == SWEEP:
            raise InvalidInput(
                "system", None, f"expected one with states and steps to choose, got {SWEEP}, which runs as a whole"
            )
        if self.node_options and self.node is None:
            raise InvalidInput("node_options", None, "expected --node, whose options these are")
        if self.files:
            raise InvalidInput("files", None, "expected none: only `kubeproof explore` and `verify` read them")
        others = {
            "given": self.given,
            "plane": self.plane,
            "invariants": self.invariants,
            "bugs": self.bugs,
            "node": self.node,
            "leaves_out": _omit_goals(self.leaves_out),
            "node_options": self.node_options,
            "release": self.find_release(),
        }
        model: Model = self.maker()(**self.size, **self.options, **{name: value for name, value in others.items() if value})
        hazards = _omit_goals(self.forbid)
        return forbid_hazards(model, hazards) if hazards else model

    def code(self) -> list[Path]:
        """Return the files with the function that builds the model. Local steps depend on them, and on what they import."""
        return [locate_model_file(self.system)]

    def identity(self) -> tuple[object, ...]:
        """Return everything that local steps depend on, except code in Python."""
        programs: tuple[str, ...] = ()
        if self.node is not None:
            from kubeproof.conformance.nodes.catalogue import digest_program

            programs = digest_program(self.node)
        inputs = self.given, self.plane, self.invariants
        release = self.find_release()
        return (self.system, self.size, self.options, self.bugs, self.node, self.node_options, programs, release, inputs)

    def control(self) -> Scenario:
        """Return the same scenario without the bug."""
        assert self.bug is not None
        settings, of_node = _split(self.bug.control)
        options = {key: value for key, value in settings.items() if isinstance(value, bool | str)}
        size = {key: value for key, value in settings.items() if not isinstance(value, bool | str)}
        return msgspec.structs.replace(
            self,
            expected=Verdict.HOLDS,
            property=None,
            size=self.size | size,
            distinct=[],
            bugs=[],
            options=self.options | options,
            node=self.bug.node or self.node,
            node_options=self.node_options | of_node,
            leaves_out=[],
            bug=None,
        )


def _format_assignments(settings: Mapping[str, object]) -> str:
    return " ".join(f"{key}={str(value).lower() if isinstance(value, bool) else value}" for key, value in settings.items())


def is_goal(id_: str) -> bool:
    """Return whether a property is the goal of a specification's theorem, as opposed to one of the model."""
    spec, _, theorem = id_.partition(".")
    return spec in MAPS and bool(theorem)


def _omit_goals(ids: Iterable[str]) -> list[str]:
    return [id_ for id_ in ids if not is_goal(id_)]


def _split(control: Mapping[str, bool | int | str]) -> tuple[dict[str, bool | int | str], dict[str, bool | int | str]]:
    """Separate the sizes and options of a control from the options of its node."""
    of_node = {key.removeprefix(OF_NODE): value for key, value in control.items() if key.startswith(OF_NODE)}
    return {key: value for key, value in control.items() if not key.startswith(OF_NODE)}, of_node


def forbid_hazards(model: Model, hazards: Sequence[str]) -> Model:
    """Return the model in which these observable situations are violations."""
    known = [hazard.id for hazard in model.observable]
    hazards = [translate_id(name, known) for name in hazards]
    for name in hazards:
        # With its fix, the hazard of a script is an invariant already.
        if name not in known and all(name != invariant.id for invariant in model.always):
            problem = explain_unknown_value(name, known) if known else f"expected none, as this system has no hazards, got {name}"
            raise InvalidInput("forbid", None, problem)
    forbidden = tuple([hazard for hazard in model.observable if hazard.id in hazards])
    allowed = tuple([hazard for hazard in model.observable if hazard.id not in hazards])
    # A result tells a forbidden hazard from a guarantee by its prevention, so each needs one.
    preventions = {**{hazard.id: "no setting that kubeproof knows of" for hazard in forbidden}, **model.preventions}
    return replace(model, always=(*model.always, *forbidden), observable=allowed, preventions=preventions)


def list_shipped(group: str = QUICK) -> list[Path]:
    """Return the scenarios of a group that ship with the program."""
    return sorted((FOLDER / group).glob("*.yaml"))


def resolve_bug_name(name: str) -> str:
    """Return the name of the documented bug that this switch injects. Any other name is returned as it is.

    A bug is named after its scenario. Switches are the fields that `impl/` reads, and their names are aliases.
    """
    if not name.isidentifier():
        return name
    paths = [path for path in list_shipped(BUGS) if name in path.read_text("utf-8")]
    having = [(len(bugs), path.stem) for path in paths if name in (bugs := _read(path, path.stem)[0].bugs)]
    # Of several scenarios with this switch, the one with the fewest others is about it.
    return min(having, default=(0, name))[1]


def resolve_switches(names: Iterable[str]) -> list[str]:
    """Return the switches that inject these bugs. Any other name is returned as it is."""
    paths = {path.stem: path for path in list_shipped(BUGS)} if (names := [*names]) else {}
    found: list[str] = []
    for name in names:
        own = _read(paths[name], name)[0].bugs if name in paths else [name]
        if not own:
            raise InvalidInput("bugs", None, f"{name} has no switch: its cause is a setting, as `kubeproof bugs --list` says")
        found += own
    return found


def load(name: str, settings: Iterable[str] = (), node: str | None = None, files: Sequence[str] = ()) -> Scenario:
    """Load a shipped scenario or the user's own file, with `KEY=VALUE` settings. InvalidInput names the field and its line.

    With a `node`, that implementation is explored. The expected outcome and the pinned counts of a shipped scenario are those
    of the reference, so they are removed. Those in a user's own file apply to the user's node.
    """
    path = _resolve_path(name)
    scenario, lines = _read(path, name)
    scenario.files += files
    is_shipped = _is_shipped(path)
    bugs = scenario.bugs
    with locate_errors(name, lines):
        if node is None:
            require_no_program(scenario.node)
        elif is_shipped:
            scenario = _drop_expectations(_substitute_node(node, scenario))
        elif scenario.refines:
            raise InvalidInput("refines", None, "expected none with --node: specifications apply only to kubeproof's own systems")
        else:
            scenario = _substitute_node(node, scenario)
    scenario = validate_scenario(name, scenario, settings, lines)
    # A node checks its own bugs when it starts, and so does each search of files.
    if bugs and not (is_shipped or scenario.node or scenario.node_options or scenario.files):
        with locate_errors(name, lines):
            _require_injectable(scenario, bugs)
    return scenario


def load_in_default_release(name: str) -> Scenario:
    """Load a scenario in the release that users get, even if its file selects another, as for a bug that has been fixed."""
    scenario = load(name)
    if scenario.find_release() in (None, DEFAULT_RELEASE):
        return scenario
    return load(name, select_release(DEFAULT_RELEASE))


def _is_shipped(path: Path) -> bool:
    return path.resolve().parent.parent == FOLDER.resolve()


def find_shipped(name: str) -> Path | None:
    """Return the file of the scenario with this name, if it ships."""
    path = _resolve_path(name)
    return path if _is_shipped(path) else None


def read_comment(path: Path) -> str:
    """Return the sentences with which a scenario's file begins."""
    comment = takewhile(lambda line: line.startswith("#"), path.read_text("utf-8").splitlines())
    return " ".join(line.removeprefix("#").strip() for line in comment)


def read_system(name: str) -> str:
    """Return the system of a scenario. Raises InvalidInput."""
    return _read(_resolve_path(name), name)[0].system


def list_stated(name: str, settings: Iterable[str]) -> list[str]:
    """Return the sizes and options that the user has given: as settings, or in a scenario that is not shipped."""
    path = _resolve_path(name)
    own = Scenario("") if _is_shipped(path) else _read(path, name)[0]
    return [*own.size, *own.options, *[setting.partition("=")[0] for setting in settings]]


def names_release(name: str, settings: Iterable[str]) -> bool:
    """Return whether the file of a scenario or a setting selects a release. Raises InvalidInput."""
    return _read(_resolve_path(name), name)[0].release is not None or any(setting.startswith(RELEASE) for setting in settings)


def _require_injectable(scenario: Scenario, bugs: Sequence[str]) -> None:
    """Require that the system has these bugs, which are named as in the file. Only its model knows which it has."""
    try:
        scenario.model()
    except UnknownName as error:
        if error.args[0] != "bugs":
            raise
        position = next(position for position, bug in enumerate(bugs) if error.name in resolve_switches([bug]))
        owner = find_system_of_bug(error.name)
        got = f"{bugs[position]!r}{f', a bug of {owner}' if owner else ''}{suggest_similar(error.name, error.known)}"
        problem = f"expected a bug of the system {scenario.system} (`kubeproof bugs --list` lists all), got {got}"
        raise InvalidInput(f"bugs[{position}]", None, problem) from error


def validate_scenario(name: str, scenario: Scenario, settings: Iterable[str] = (), lines: Mapping[str, int] = {}) -> Scenario:
    """Validate a scenario, apply the settings, and add default sizes. InvalidInput names the wrong field, and its line if
    known.
    """
    with locate_errors(name, lines):
        return _validate(scenario, settings)


def _validate(scenario: Scenario, settings: Iterable[str]) -> Scenario:
    known = inspect.signature(scenario.maker(), annotation_format=Format.FORWARDREF).parameters
    sizes = {key: parameter.default for key, parameter in known.items() if type(parameter.default) is int}
    options = {key: parameter.default for key, parameter in known.items() if type(parameter.default) in (bool, str)}
    _require_known("size", scenario.size, sizes)
    hint = "; the node's own options belong in node_options" if "node" in known else ""
    _require_known("options", scenario.options, options, hint)
    scenario.options = {key: _resolve_aliases(scenario, key, option) for key, option in scenario.options.items()}
    for key, option in scenario.options.items():
        _require_fits(scenario, "options.", key, option, options[key])
    scenario.size = sizes | scenario.size
    scenario.bugs = resolve_switches(scenario.bugs)
    for position, pinned in enumerate(scenario.distinct):
        _require_known(f"distinct[{position}].size", pinned.size, sizes)
        pinned.size = scenario.size | pinned.size
    if scenario.bug is not None:
        control = _split(scenario.bug.control)[0] if "node" in known else scenario.bug.control
        _require_known("bug.control", control, {**options, **sizes})
        for key, without in control.items():
            _require_fits(scenario, "bug.control.", key, without, {**options, **sizes}[key])
        _require_known("bug.refused_by", scenario.bug.refused_by, MAPS)
    for position, spec in enumerate(scenario.refines):
        if spec not in MAPS:
            raise InvalidInput(f"refines[{position}]", None, explain_unknown_value(spec, MAPS))
    # A custom model, whose scenario is of a subclass, may have any sizes.
    ranges = (
        {key: _get_size_range(scenario, key, default) for key, default in sizes.items()} if type(scenario) is Scenario else {}
    )
    _resolve_releases(scenario)
    for setting in settings:
        if setting.startswith(OF_NODE):
            _set_node_option(scenario, setting)
        elif setting.startswith(RELEASE) and "release" not in {**sizes, **options}:  # A custom model may have its own.
            scenario.release = _check_release(scenario, setting.removeprefix(RELEASE), "--release")
        else:
            _set(scenario, setting, options, ranges)
    _select_counts(scenario)
    for key, (least, most) in ranges.items():
        if not least <= scenario.size[key] <= most:
            raise InvalidInput(f"size.{key}", None, f"expected {least} to {most}, got {scenario.size[key]}")
    for field, given in (("bugs", scenario.bugs), ("node", scenario.node), ("leaves_out", _omit_goals(scenario.leaves_out))):
        if given and field not in known:
            raise InvalidInput(field, None, f"expected none for the system {scenario.system}")
    for field in ("files", "invariants", "given", "plane"):
        if getattr(scenario, field) and "given" not in known:
            raise InvalidInput(field, None, f"expected none for the system {scenario.system}")
    if scenario.node_options and "node" not in known and scenario.system != "raft":  # `compare` gives that one a node
        raise InvalidInput("node_options", None, f"expected none for the system {scenario.system}")
    if "node" in known and scenario.node is None:
        from kubeproof.conformance.nodes.catalogue import NAMES

        raise InvalidInput("node", None, f"expected one of {', '.join(NAMES)}, or --node with a command")
    return scenario


def _resolve_releases(scenario: Scenario) -> None:
    """Check the releases of a scenario and of its counts. A count that names none is of the scenario's release."""
    if scenario.release is not None:
        scenario.release = _check_release(scenario, scenario.release, "release")
    for position, pinned in enumerate(scenario.distinct):
        if pinned.since is not None:
            where = f"distinct[{position}].since"
            pinned.since = _check_release(scenario, pinned.since, where)
            if pinned.release is not None:
                raise InvalidInput(where, None, "expected either `since` or `release`, got both")
        elif pinned.release is None:
            pinned.release = scenario.find_release()
        else:
            named = _check_release(scenario, pinned.release, f"distinct[{position}].release")
            pinned.release = choose_release(named).model.value


def _select_counts(scenario: Scenario) -> None:
    """Keep only the counts of the release that is explored, and expect the verdict that they name."""
    release = scenario.find_release()
    selected = [pinned for pinned in scenario.distinct if pinned.since is None and pinned.release == release]
    for pinned in _list_inherited_counts(scenario.distinct, release):
        if all(pinned.size != other.size for other in selected):
            selected.append(pinned)
    scenario.distinct = selected
    for pinned in scenario.distinct:
        if pinned.expected is not None and pinned.expected is not scenario.expected:
            scenario.expected = pinned.expected
            scenario.property = None


def _list_inherited_counts(counts: list[Pinned], release: Release | None) -> list[Pinned]:
    """Return the counts whose `since` is this release or an earlier one, the latest first."""
    if release is None:
        return []
    earlier = [pinned for pinned in counts if pinned.since and choose_release(pinned.since).api_minor <= release.minor]
    return sorted(earlier, key=lambda pinned: choose_release(pinned.since).api_minor, reverse=True)


def _check_release(scenario: Scenario, given: GivenRelease, where: str) -> str | None:
    if not scenario.has_release():
        raise InvalidInput(where, None, f"expected none for the system {scenario.system}, which has no release of Kubernetes")
    return check_release(given, where)


def select_release(release: GivenRelease) -> tuple[str, ...]:
    """Return the settings that select a release in place of a scenario's own; none for None."""
    return () if release is None else (f"{RELEASE}{spell_release(release)}",)


def _get_size_range(scenario: Scenario, key: str, default: int) -> tuple[int, int]:
    """Return the least and the greatest value of a size."""
    maker = scenario.maker()
    most = getattr(maker, "sizes_max", {}).get(key, BYTES_MAX if key.endswith("_bytes") else SIZE_MAX)
    return 0 if key in getattr(maker, "may_be_zero", ()) else min(1, default), most


def require_no_program(node: str | None) -> None:
    """Raise InvalidInput if a file names a program: only the command line may start one."""
    if node is None:
        return
    # The adapters of nodes load all of Raft, which most scenarios do not need.
    from kubeproof.conformance.nodes.catalogue import NAMES, is_program

    if is_program(node):
        raise InvalidInput("node", None, f"expected one of {', '.join(NAMES)}, or --node with a command, got {node}")


def _substitute_node(node: str, scenario: Scenario) -> Scenario:
    """Return the scenario for another implementation. One of Raft becomes one of a cluster of nodes, with the same bounds."""
    system = "raft-nodes" if scenario.system == "raft" else scenario.system
    return msgspec.structs.replace(scenario, system=system, node=node)


def _drop_expectations(scenario: Scenario) -> Scenario:
    """Return a scenario with the same bounds that expects no violation, and nothing else."""
    return msgspec.structs.replace(
        scenario, expected=Verdict.HOLDS, property=None, bugs=[], leaves_out=[], distinct=[], bug=None, refines=[]
    )


def _resolve_path(name: str) -> Path:
    if "/" in name or name.endswith((".yaml", ".yml")):
        return Path(name)
    candidates = [FOLDER / group / f"{name}.yaml" for group in GROUPS]
    return next((path for path in candidates if path.exists()), None) or FOLDER / BUGS / f"{resolve_bug_name(name)}.yaml"


def _require_known(field: str, given: Iterable[str], known: Iterable[str], hint: str = "") -> None:
    for key in given:
        if key not in known:
            raise InvalidInput(f"{field}.{key}", None, explain_unknown_key(key, known) + hint)


def _resolve_aliases(scenario: Scenario, key: str, value: bool | str) -> bool | str:
    """Return the value of an option with the model's id for each failure that it names."""
    if not (_names_failures(scenario, key) and isinstance(value, str)):
        return value
    return ",".join(find_id(_get_engine(scenario), part) for part in value.split(","))


def _names_failures(scenario: Scenario, key: str) -> bool:
    return key in getattr(scenario.maker(), "names_failures", ())


def _get_engine(scenario: Scenario) -> Engine:
    return getattr(scenario.maker(), "failure_engine", SEARCH)


def _require_fits(scenario: Scenario, prefix: str, key: str, value: object, default: object) -> None:
    """Require a value of the default's type, or one of the choices. The empty choice stands for "not set", and is not listed.

    An option that `may_be_mixed` takes several choices with commas.
    """
    field = prefix + key
    maker = scenario.maker()
    choices = getattr(maker, "choices", {}).get(key, ())
    if scenario.files and key == "workload":  # It names one in the files.
        choices = ()
    named = [choice for choice in choices if choice]
    if type(value) is not type(default):
        expected = {bool: "true or false", int: "a number", str: f"one of {', '.join(named)}"}[type(default)]
        raise InvalidInput(field, None, f"expected {expected}, got {value}")
    parts = str(value).split(",") if key in getattr(maker, "may_be_mixed", ()) else [value]
    for part in parts:
        if choices and part not in choices:
            explain = (
                partial(explain_unknown_failure, _get_engine(scenario))
                if _names_failures(scenario, key)
                else explain_unknown_value
            )
            raise InvalidInput(field, None, explain(str(part), named))


def _set(scenario: Scenario, text: str, options: Mapping[str, bool | str], ranges: Mapping[str, tuple[int, int]]) -> None:
    """Change a size or an option. Counts are pinned for the options in the file."""
    key, equals, value = text.partition("=")
    if (scenario.system, key) == ("failover", "zones"):
        raise InvalidInput("--set", None, "zones: expected no such setting; describe them in a file as for `kubeproof failover`")
    if equals and key not in {**scenario.size, **options}:
        hint = f"; an option of the node is {OF_NODE}{key}" if scenario.node else ""
        raise InvalidInput("--set", None, f"{key}: {explain_unknown_key(key, [*scenario.size, *options])}{hint}")
    if equals and isinstance(options.get(key), str):
        value = str(_resolve_aliases(scenario, key, value))
        _require_fits(scenario, "--set ", key, value, options[key])
        if scenario.files or scenario.options.get(key, options[key]) != value:  # Files have other defaults.
            scenario.options = scenario.options | {key: value}
            scenario.distinct = []
    elif equals and key in options and value in ("true", "false"):
        if scenario.options.get(key, options[key]) != (value == "true"):
            scenario.options = scenario.options | {key: value == "true"}
            scenario.distinct = []
    elif equals and key not in options and value.isascii() and value.isdigit() and len(value) < 10:
        scenario.size[key] = int(value)
    else:
        numbers = "from {} to {}".format(*ranges[key]) if key in ranges else "from 0 on"
        expected = "true or false" if key in options else f"a number {numbers}"
        raise InvalidInput("--set", None, f"expected KEY=VALUE with {expected}, got {text!r}")


def parse_node_option(text: str) -> tuple[str, bool | int | str]:
    """Return the name and the value in `node.KEY=VALUE`. The node checks both when it starts. Raises InvalidInput."""
    key, equals, word = text.removeprefix(OF_NODE).partition("=")
    if not (key and equals):
        raise InvalidInput("--set", None, f"expected {OF_NODE}KEY=VALUE, got {text!r}")
    is_number = word.isascii() and word.isdigit() and len(word) < 19
    return key, int(word) if is_number else {"true": True, "false": False}.get(word, word)


def _set_node_option(scenario: Scenario, text: str) -> None:
    key, value = parse_node_option(text)
    if scenario.node_options.get(key) != value:
        scenario.distinct = []
    scenario.node_options = scenario.node_options | {key: value}


def _read(path: Path, name: str) -> tuple[Scenario, Mapping[str, int]]:
    """Read a scenario from a file. Returns it with the line of each of its fields."""
    try:
        text = read_small(path, FILE_BYTES_MAX)
    except (OSError, ValueError) as error:
        raise InvalidInput(name, None, _describe_missing_scenario(path, name, error)) from error
    value, lines = parse(name, text)
    if isinstance(value, dict) and "faults" in value and "bugs" not in value:
        value["bugs"] = value.pop("faults")  # the name of the field before there were faults of the environment
        lines = {field.replace("faults", "bugs", 1): line for field, line in lines.items()}
    with locate_errors(name, lines):
        scenario = convert(value, Scenario)
        _replace_mix(scenario)
        if scenario.expected is not Verdict.VIOLATED and scenario.property is not None:
            raise InvalidInput("property", None, "expected `expected: violated` with the property that must be violated")
        if scenario.expected is not Verdict.VIOLATED and scenario.bug is not None:
            raise InvalidInput("bug", None, "expected `expected: violated` with the bug that must be found")
        scenario.files = [str(path.parent / file) for file in scenario.files]
        for file in scenario.files:
            if is_missing(file):
                raise InvalidInput("files", None, f"{file}: cannot be read: No such file or directory")
    return scenario, lines


def _replace_mix(scenario: Scenario) -> None:
    """Let the default release stand in where a file names the former mix. Its counts yield to those of real releases."""
    scenario.release = forget_mix(scenario.release)
    of_mix = [pinned for pinned in scenario.distinct if pinned.release == MIX]
    scenario.distinct = [pinned for pinned in scenario.distinct if pinned.release != MIX]
    if not scenario.distinct:
        scenario.distinct = [msgspec.structs.replace(pinned, release=None) for pinned in of_mix]


def _describe_missing_scenario(path: Path, name: str, error: Exception) -> str:
    if path.parent.parent != FOLDER:
        return f"expected a scenario's file: {getattr(error, 'strerror', None) or error}"
    names = [file.stem for group in GROUPS for file in list_shipped(group)]
    return f"expected a scenario's file, or a name that `kubeproof explore --list` prints{suggest_similar(name, names)}"
