"""Applies the rules of this package to the values that a user's code computes. hooks.py inserts the calls of its methods."""

import dis
import inspect
import os
import random
import sys
import threading
from collections.abc import Callable, Collection, Coroutine, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import is_dataclass
from functools import partial
from io import IOBase, StringIO
from pathlib import Path
from types import FrameType, FunctionType, MethodType, ModuleType, SimpleNamespace
from typing import Any, NoReturn

from kubeproof.conformance.explore.lazy_imports import resolve_names
from kubeproof.conformance.proofs.recording import calls
from kubeproof.conformance.proofs.recording.closures import Closures
from kubeproof.conformance.proofs.recording.constants import Statement, find_unstable
from kubeproof.conformance.proofs.recording.hooks import SET, TEXT, WATCH
from kubeproof.conformance.proofs.recording.memory import Snapshot
from kubeproof.conformance.proofs.recording.placeholders import (
    NoAnswer,
    has_placeholder,
    has_placeholder_key,
    is_placeholder,
    may_be,
    may_be_instance,
)
from kubeproof.conformance.proofs.recording.relevance import RECORDING, Relevance
from kubeproof.conformance.proofs.recording.settings import Setting, find_setting, list_consulted_files
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.formulas import Expression, LanguageError
from kubeproof.models.typed_store.decisions import Origin
from kubeproof.models.typed_store.reconcile import NO_MEMORY, Reconcile
from kubeproof.models.typed_store.terms import Entries, Object, Term, describe

DESIGNS = "kubeproof.models.typed_store"
LOOKUP = "Python cannot look up a placeholder: loop over the entries, and compare each key with `==`"
UNSTABLE = (
    "{} gives each process another result, and a declaration depends on it:"
    " write a constant, or `do.any(...)` in a decision, or a parameter of an action"
)
ADVICE = {
    "is": ("write `==` or `.is_set`, and `do.missing` for NotFound", "write `==` in a formula"),
    "in": ("write `.is_in(...)`", "write (x == a) | (x == b)"),
    "any": ("write `do.any(...)` for its result", "make its result a parameter of the action"),
    "memory": (NO_MEMORY, "it runs only once: keep this in a relation or function of the specification"),
    "error": (
        "a write that fails ends its decision: write the path after the error as another decision",
        "a guard that is false disables its action: write the other case as another action",
    ),
}
"""What to write instead: in a design, and in a specification."""
TRANSPARENT = (nullcontext, IOBase, type(threading.Lock()), type(threading.RLock()))
"""The context managers that do nothing about an error."""


def _list_frames() -> Iterator[FrameType]:
    """Yield the frames from the innermost one of the user's code outwards, without those of this module."""
    frame: FrameType | None = sys._getframe()
    while frame and WATCH not in frame.f_globals:
        frame = frame.f_back
    while frame:
        if frame.f_globals is not globals():
            yield frame
        frame = frame.f_back


def _find_recorder() -> str:
    """Return the module of the language that has called the running code of the user, or "" if nothing is being recorded."""
    for frame in _list_frames():
        module: str = frame.f_globals.get("__name__", "")
        if module.startswith("kubeproof.") or frame.f_code.co_name == "<module>":
            return module if module.startswith("kubeproof.models.") else ""
    return ""


def _is_design() -> bool:
    return _find_recorder().startswith(DESIGNS)


def _advise(topic: str) -> str:
    return ADVICE[topic][0 if _is_design() else 1]


def _find_line() -> Origin:
    frame = next(_list_frames())
    return Origin(frame.f_code.co_filename, frame.f_lineno)


def _select(namespace: Mapping[str, object], *names: str) -> dict[str, object]:
    return {name: namespace[name] for name in names if name in namespace}


class Watch:
    """Watches one file and its imports. `adopt` returns a copy with hooks of a function that lacks them, if it can."""

    def __init__(self, reject: Callable[[Origin, str], InvalidInput], adopt: Callable[[Any], Any]) -> None:
        self._reject = reject
        self._adopt = adopt
        self.relevance = Relevance()
        self.settings: set[Setting] = set()
        """Those that the code has read."""
        self._written: dict[str | Path, Origin] = {}
        """The files that recorded functions write."""
        self._seeded: list[object] = []
        """The random generators that have got a seed since a recording last began."""
        self._counters: list[Snapshot] = []
        """The write-only variables as they were when the running recording began."""
        self._changed_counters: dict[str, InvalidInput] = {}
        """The error for each one, in case a file that is imported later reads it."""
        self._errors: list[InvalidInput] = []
        """They are kept, since the user's code may catch them."""
        self._namespaces: list[Mapping[str, object]] = [os.environ]
        self._before: Snapshot | None = None
        """All variables as they were when the running recording began."""
        self._closures = Closures()
        self._recordings = 0
        self._uses = 0
        """How often the code has used `do` or read a field, either of which can fail in a real program."""
        self._statements: list[Statement] = []
        self._unstable: InvalidInput | None = None
        self._is_in_definition = False
        self._constants: dict[tuple[str, str], tuple[Snapshot, Origin]] = {}
        """The global variables as a design has last read them, by file and name."""
        self._tests_for_none: dict[Origin, InvalidInput | None] = {}
        """The error for each line that asks whether an object is None, unless it has also been given None."""

    def add_namespace(self, namespace: Mapping[str, object], *, is_complete: bool = True) -> None:
        """Watch the global variables of a file. A recorded function may import it, which is no change until it is complete."""
        if not any(namespace is each for each in self._namespaces):
            self._namespaces.append(namespace)
        if self._before is not None and is_complete:
            self._remember(self._before, lambda: namespace)

    def _remember(self, before: Snapshot, read_variables: Callable[[], Mapping[str, object]]) -> None:
        """Add variables to a snapshot, except for write-only data. It still has what another variable shares with these."""
        exempt = set()
        for name in filter(self.relevance.is_write_only, read_variables()):
            counter = Snapshot()
            counter.add(partial(_select, read_variables(), name))
            if not counter.has_code():
                self._counters.append(counter)
                exempt.add(name)
        before.add(lambda: {name: value for name, value in read_variables().items() if name not in exempt})

    def conclude(self) -> None:
        """Raise InvalidInput for what the code has caught, and for what shows only after all declarations."""
        for error in (*self._errors, *filter(None, self._tests_for_none.values())):
            raise error
        for counter in filter(self.relevance.is_relevant, self._changed_counters):
            raise self._changed_counters[counter]
        for setting in sorted(self.settings, key=str):
            if writer := self._written.get(setting.source):
                self._refuse(f"this function writes {setting}, which is also read: keep this in the declared state", writer)
        for snapshot, origin in self._constants.values():
            if (name := snapshot.find_change()) and not self.relevance.is_write_only(name):
                self._refuse(f"{name} changes after this function was recorded: give it its final value further up", origin)

    def _refuse(self, problem: str, origin: Origin | None = None) -> NoReturn:
        self._errors.append(self._reject(origin or _find_line(), problem))
        raise self._errors[0]

    # ---- placeholders

    def refuse_formula(self, value: object, problem: str) -> object:
        """Return the value, unless it is or contains a formula. A trailing comma makes a tuple, and a comprehension a list."""
        if any(isinstance(part, Expression) for part in (value if isinstance(value, tuple | list) else [value])):
            raise LanguageError(problem)
        return value

    def refuse_placeholder(self, value: object, problem: str) -> object:
        """Return the value, unless a recorded function has a placeholder in it."""
        if _find_recorder() and has_placeholder(value):
            self._refuse(problem)
        return value

    def format(self, target: str, value: object) -> object:
        """Return a value that becomes part of a text. Only a text that is not recorded may have a placeholder."""
        if self.relevance.is_relevant(target):
            return self.refuse_placeholder(value, TEXT)
        return describe(value) if isinstance(value, Term) else value

    def compare(self, left: object, operator: str, right: Any, is_optional: bool) -> bool:
        """Evaluate `is`, `is not`, `in` or `not in`. The left side `is_optional` if it is a parameter with a default."""
        if operator in ("In", "NotIn"):
            problem = f"`in` cannot test a placeholder: {_advise('in')}"
            if right is os.environ:
                self._use_setting(RECORDING, Setting(str(self.refuse_placeholder(left, problem))))
            elif not isinstance(right, Entries):
                self._check_key(self.iterate(right), left, problem)
            return (left in right) == (operator == "In")
        if _find_recorder():
            problem = f"`is` cannot test a placeholder: {_advise('is')}"
            if may_be(left, right) or may_be(right, left):
                self._refuse(problem)
            if left is None and right is None:
                self._tests_for_none[_find_line()] = None
            elif {type(left), type(right)} == {Object, type(None)} and not is_optional:
                self._tests_for_none.setdefault(_find_line(), self._reject(_find_line(), problem))
        return (left is right) == (operator == "Is")

    def look_up(self, target: str, container: Any, key: object) -> object:
        """Evaluate `container[key]`."""
        if isinstance(container, Entries):
            self._uses += 1
        elif isinstance(container, Mapping):
            self._check_key(container, key, LOOKUP)
        if container is os.environ:
            self._use_setting(target, Setting(str(key)))
        return container[key]

    def compare_keys(self, value: object) -> object:
        """Return a value that is compared or counted, unless it is a dict with a placeholder as a key."""
        if has_placeholder_key(value) and _find_recorder():
            self._refuse("a dict cannot tell whether placeholders are equal: use a list of pairs, and compare them with `==`")
        return value

    def _check_key(self, container: object, key: object, problem: str) -> None:
        if _find_recorder() and (has_placeholder(key) or has_placeholder_key(container)):
            self._refuse(problem)

    def access(self, owner: object, name: str, is_assigned: bool) -> object:
        """Return the owner of an attribute, unless the attribute is part of how a placeholder is made."""
        if isinstance(owner, Object | Reconcile | Action):
            self._uses += 1
        elif isinstance(owner, Term | Entries) and name not in ("is_set", "is_in"):
            self._refuse(f"a placeholder has no `{name}`: write `==`, `.is_set` or `.is_in(...)`, and `field[key]` for a map")
        elif is_assigned and _is_design() and self._is_shared(owner):
            problem = f"this function changes the variable {name}, but {NO_MEMORY}"
            if not self._is_tally(owner, name, getattr(owner, name, None)):
                self._refuse(problem)
            self._changed_counters[name] = self._reject(_find_line(), problem)
        return owner

    def _is_tally(self, owner: object, name: str, value: object) -> bool:
        """Whether an attribute or a variable of a closure is a write-only number. A record can also be read as a whole."""
        is_record = is_dataclass(owner) or isinstance(owner, SimpleNamespace)
        return isinstance(value, int | float) and not is_record and self.relevance.is_write_only(name)

    def _is_shared(self, value: object) -> bool:
        return isinstance(value, ModuleType) or (self._before is not None and self._before.find_variable(value) is not None)

    def hide_none(self, result: object) -> object:
        """Return the result of `do.missing` or `do.require` as one that cannot be tested."""
        return NoAnswer() if result is None and _is_design() else result

    # ---- code that never runs

    def test(self, value: object, name: str, is_literal: bool) -> object:
        """Return a value whose truth Python is about to test, unless it only looks like a condition."""
        if _find_recorder():
            if isinstance(value, FunctionType | MethodType) and value.__name__ == name:
                self._refuse(f"the function {name} is always true: call it, as in {name}(...)")
            if is_literal:
                self._refuse("Python decides this test without looking at any object: join whole conditions with & and |")
        return value

    def discard(self, value: object, is_call: bool, is_assigned: bool) -> object:
        """Return a value that nothing reads, unless it is work that has not been done."""
        if not _find_recorder():
            return value
        if isinstance(value, Iterator | Coroutine):
            if isinstance(value, Coroutine):
                value.close()  # Python would add a warning of its own.
            self._refuse("nothing runs this generator or coroutine: write a `for` loop, or a function without `yield` or `async`")
        if isinstance(value, FunctionType | MethodType | partial) and not is_assigned and (not is_call or _is_design()):
            self._refuse("nothing calls this function: add its arguments in parentheses")
        return value

    # ---- code that is easily misread

    def invert(self, value: object) -> object:
        """Return the operand of `~`, unless it is a bool."""
        if isinstance(value, bool):
            self._refuse("`~` turns both True and False into a number that is true: negate a constant with `not`")
        return value

    def refuse_repeated_key(self) -> NoReturn:
        """Stand in for a dict that would lose an entry."""
        self._refuse("this dict already has this key, so Python drops the earlier entry: join the two, or use a list of pairs")

    def note_closure(self, names: Collection[str]) -> Callable[[FunctionType], FunctionType]:
        """Return the decorator for a function that takes these variables from a loop."""
        return partial(self._closures.add, names)

    def check_closure(self, function: object) -> None:
        """Refuse a function that is used after a loop has changed its variables."""
        if isinstance(function, FunctionType):
            for name in filter(self.relevance.is_relevant, self._closures.list_changed(function)):
                self._refuse(
                    f"this function would see the value that a later round of the loop gives to {name}:"
                    f" define it inside a function that has {name} as a parameter",
                    Origin(function.__code__.co_filename, function.__code__.co_firstlineno),
                )

    # ---- calls

    def prepare_call(self, target: str, function: Any, /, *arguments: Any, **keywords: Any) -> Callable[[], object]:
        """Return the call, for the user's frame to make. Its result flows to the target."""
        if type(function) is partial:
            return self.prepare_call(target, function.func, *function.args, *arguments, **function.keywords | keywords)
        if not callable(function):
            raise TypeError(f"{type(function).__name__!r} object is not callable")
        for each in (function, *arguments, *keywords.values()):
            self.check_closure(each)
        self._note_seed(function, arguments)
        if calls.is_ours(function):
            self._uses += isinstance(calls.get_receiver(function), Reconcile | Action)
            arguments = tuple(self._adopt(each) or each for each in arguments)
            keywords = {name: self._adopt(each) or each for name, each in keywords.items()}
        elif not calls.is_users(function) and (setting := find_setting(function, arguments, keywords)):
            self.refuse_placeholder([arguments, keywords], TEXT)
            self._use_setting(target, setting)
        elif not _find_recorder():
            given = [*arguments, *keywords.values()]
            self._note_unstable(function, given)
            self.settings.update(list_consulted_files(function, given))
            if any(calls.is_ours(type(each)) for each in given):  # It may declare something.
                function = self._adopt(function) or function
        elif checked := self._adopt(function):
            if hasattr(function, "cache_info") and _is_design():
                self.refuse_placeholder([arguments, keywords], f"{function.__name__} caches its results, but {NO_MEMORY}")
                return partial(self._share, function.__name__, checked(*arguments, **keywords))
            function = checked
        elif not (isinstance(function, type) and issubclass(function, BaseException)):
            return self._prepare_foreign(target, function, arguments, keywords)
        return partial(function, *arguments, **keywords)

    def _share(self, name: str, cached: object) -> object:
        """Return the result of a cached function, which outlives the call like a global variable."""
        if self._before is not None:
            self._before.add(lambda: {name: cached})
        return cached

    def _prepare_foreign(
        self, target: str, function: Any, arguments: tuple[Any, ...], keywords: dict[str, Any]
    ) -> Callable[[], object]:
        name = calls.name_function(function)
        if name in calls.OUTPUT:
            if isinstance(keywords.get("file"), StringIO):
                self._refuse("what is printed is not checked, and this buffer can be read again: call its method `write`")
            return partial(function, *arguments, **keywords)
        is_harmless = name in ("str", "repr", "str.format") or calls.is_unstable(function, arguments)
        changes_argument = name.endswith(".shuffle")
        if is_harmless and not changes_argument and not self.relevance.is_relevant(target):
            return partial(function, *(self.format(target, each) for each in arguments), **keywords)
        if not (name in calls.CARRIERS or calls.is_pure(function, arguments) or self._is_seeded(function)):
            self._refuse(f"`{name}` may give another result each time, but this function is recorded once: {_advise('any')}")
        receiver = calls.get_receiver(function)
        operands = arguments if receiver is None else (receiver, *arguments)
        for operand in operands:
            self.iterate(operand)
        if name in ("iter", "set.pop") and operands:
            self.pick(operands[0])
        if name.startswith("hashlib.") and name.endswith(".update") and self._is_shared(receiver):
            self._refuse(f"this function changes a hash that outlives it, but {_advise('memory')}")
        if name.startswith("set.") and self._before is not None:
            for variable in filter(None, (each.find_variable(receiver) for each in (self._before, *self._counters))):
                self.refuse_placeholder(arguments, f"{variable} cannot hold a placeholder: {_advise('memory')}")
        problem = f"`{name}` would see a placeholder, and not the real value: compare with `==`, or {_advise('any')}"
        if name in calls.CARRIERS:
            self._check_carrier(name.rpartition(".")[2], operands, problem)
        else:
            problem = {"str": TEXT, "repr": TEXT, "format": TEXT, "set": SET}.get(name.partition(".")[0], problem)
            self.refuse_placeholder([operands, keywords], problem)
            check = partial(self.refuse_placeholder, problem=problem)
            arguments = tuple(
                map(check, each) if isinstance(each, Iterator) and not isinstance(each, IOBase) else each for each in arguments
            )
        if function is random.Random:
            generator = function(*arguments)
            self._seeded.append(generator)
            return lambda: generator
        if name in calls.CALLERS:
            arguments = tuple(map(self._check_callback, arguments))
            keywords = {key: self._check_callback(each) for key, each in keywords.items()}
        return partial(function, *arguments, **keywords)

    def _check_carrier(self, name: str, operands: tuple[Any, ...], problem: str) -> None:
        match name, operands:
            case "isinstance", (value, classes) if may_be_instance(value, classes):
                self._refuse(problem)
            case "len", (value,) if is_placeholder(value):
                self._refuse(problem)
            case "getattr", (owner, attribute, *_):
                self.access(owner, attribute, is_assigned=False)
            case (("get" | "pop" | "setdefault" | "__getitem__" | "__contains__"), (container, key, *_)):
                self._check_key(container, key, LOOKUP)
            case "fromkeys", (_, keys, *_):
                self.refuse_placeholder(keys, SET)

    def pick(self, collection: object) -> object:
        """Return a collection from which the code takes an element by its position, unless it has no fixed order."""
        if isinstance(collection, set | frozenset) and len(collection) > 1 and _find_recorder():
            self._refuse(f"the order of a set differs between processes: use a list, or {_advise('any')}")
        return collection

    def _check_callback(self, value: Any) -> object:
        if not callable(value) or calls.is_ours(value):
            return value
        return self._adopt(value) or (lambda *arguments: self.prepare_call(RECORDING, value, *arguments)())

    def _is_seeded(self, function: object) -> bool:
        generator = calls.get_receiver(function)
        return isinstance(generator, random.Random) and generator in self._seeded and not self._is_shared(generator)

    def _note_seed(self, function: object, arguments: tuple[object, ...]) -> None:
        generator = calls.get_receiver(function)
        if isinstance(generator, random.Random) and function == generator.seed:
            self._seeded = [each for each in self._seeded if each is not generator]
            if calls.is_seeding(function, arguments):
                self._seeded.append(generator)

    def _note_unstable(self, function: object, arguments: list[object]) -> None:
        for each in filter(callable, (function, *arguments)):
            if calls.is_unstable(each, arguments) and not (each is function and self._is_seeded(each)):
                self._unstable = self._reject(_find_line(), UNSTABLE.format(f"`{calls.name_function(each)}`"))

    def unpack(self, value: object) -> object:
        """Return a collection whose entries are all read."""
        if value is os.environ:
            self.settings.add(Setting(""))
        return value

    def _use_setting(self, target: str, setting: Setting) -> None:
        is_recording = bool(_find_recorder())
        if is_recording and setting.is_written:
            self._written[setting.source] = _find_line()
        if not setting.is_read or (is_recording and not self.relevance.is_relevant(target)):
            return
        if setting.differs_between_processes:
            if is_recording:
                self._refuse(UNSTABLE.format(setting))
            self._unstable = self._reject(_find_line(), UNSTABLE.format(setting))
        elif is_recording and isinstance(setting.source, Path) and not setting.source.is_file():
            self._refuse(f"{setting} does not exist, but may in a later call: create it, or {_advise('any')}")
        else:
            self.settings.add(setting)

    # ---- memory

    @contextmanager
    def run_statement(self, reads: Collection[str], binds: Collection[str], is_definition: bool) -> Iterator[None]:
        """Enclose a statement at the top of a file."""
        outer = self._unstable, self._is_in_definition
        self._unstable, self._is_in_definition = None, is_definition
        recordings = self._recordings
        yield
        statement = Statement(reads, binds, self._unstable)
        if self._recordings > recordings and (error := find_unstable(statement, self._statements, self.relevance.is_write_only)):
            self._errors.append(error)
        self._statements.append(statement)
        self._unstable, self._is_in_definition = outer

    def run_function(self) -> AbstractContextManager[None]:
        """Enclose the body of a function."""
        frame = sys._getframe(1)
        if _is_design():
            self._note_constants(frame)
        is_outermost = self._before is None and not frame.f_code.co_flags & inspect.CO_GENERATOR
        return self._record(frame) if is_outermost and _find_recorder() else nullcontext()

    @contextmanager
    def _record(self, frame: FrameType) -> Iterator[None]:
        code = frame.f_code
        self._recordings += 1
        self._seeded, self._counters = [], []
        if _is_design():
            self.relevance.mark_relevant("require(...)")  # Its guards have no names, so each argument is a condition.
        # The property of a step is recorded after its statement has ended.
        if error := find_unstable(Statement([code.co_name], (), None), self._statements, self.relevance.is_write_only):
            self._errors.append(error)
        before = self._before = Snapshot(self._is_tally)
        try:
            self._remember(before, lambda: _select(frame.f_locals, *code.co_freevars))
            before.add(_select(frame.f_locals, *inspect.getargs(code).args).copy)
            for namespace in self._namespaces:
                self.add_namespace(namespace)
            yield
        finally:
            self._before = None
        origin = Origin(code.co_filename, code.co_firstlineno)
        for snapshot in (before, *self._counters):
            if name := snapshot.find_change():
                problem = f"{code.co_name} changes the variable {name}, but {_advise('memory')}"
                if snapshot is before:
                    self._refuse(problem, origin)
                self._changed_counters[name] = self._reject(origin, problem)

    def _note_constants(self, frame: FrameType) -> None:
        """A declaration in a loop or in a factory is meant to see the variables as they are at that time."""
        names = sorted({each.argval for each in dis.get_instructions(frame.f_code) if each.opname == "LOAD_GLOBAL"})
        resolve_names(frame.f_globals, names)
        for name in names:
            key = frame.f_code.co_filename, name
            self._constants.pop(key, None)
            if self._is_in_definition and name in frame.f_globals:
                snapshot = Snapshot(self._is_tally)
                snapshot.add(partial(_select, frame.f_globals, name))
                self._constants[key] = snapshot, _find_line()

    def iterate(self, value: object) -> object:
        """Return a value to iterate over. An iterator must not outlive the recording, as no snapshot has its position."""
        self.unpack(value)
        if isinstance(value, Mapping) and len(value) > 1 and _is_design():
            self.compare_keys(value)
        if self._before is not None and isinstance(value, Iterator) and (name := self._before.find_variable(value)):
            self._refuse(f"this function advances an iterator in {name}, but {_advise('memory')}")
        return value

    # ---- errors

    @contextmanager
    def handle_errors(self) -> Iterator[None]:
        """Enclose code whose errors the user handles, or that also runs after an error."""
        uses = self._uses
        origin = _find_line()
        try:
            yield
        except (TypeError, AttributeError) as error:
            if isinstance(error, LanguageError) or _find_recorder():
                self._refuse(f"this would hide a mistake, so remove the handler: {error}", origin)
            raise
        finally:
            if self._uses > uses and _find_recorder():
                self._refuse(_advise("error"), origin)

    @contextmanager
    def manage(self, manager: Any) -> Iterator[object]:
        """Stand in for the manager of a `with`. If that is a generator of the user, its own `try` has the hook."""
        frame = getattr(getattr(manager, "gen", None), "gi_frame", None)
        is_transparent = isinstance(manager, TRANSPARENT) or (frame is not None and WATCH in frame.f_globals)
        with manager as value, nullcontext() if is_transparent or calls.is_ours(manager) else self.handle_errors():
            yield value
