"""Imports the specification in a user's Python file, which is named as FILE.py or FILE.py:NAME.

It picks the Specification or the Design among the file's variables, checks that it is well formed, and reports each mistake with
the line of its declaration. Importing runs the user's code. So only the command line and the configuration may name such a file,
and never a file of data.
"""

import ast
import signal
import sys
from collections.abc import Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager, redirect_stdout
from functools import lru_cache
from importlib.util import decode_source
from pathlib import Path
from threading import current_thread, main_thread
from typing import NamedTuple

from kubeproof.conformance.explore.own_file import File
from kubeproof.conformance.proofs.recording.loader import WatchedFile
from kubeproof.conformance.proofs.recording.settings import assume_constant
from kubeproof.conformance.proofs.undecorated import find_skipped_declaration, find_undecorated
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import require_known, suggest_similar
from kubeproof.conformance.run.text.english import shortened
from kubeproof.models.logic.deadline import check_time
from kubeproof.models.logic.hypotheses import Hypothesis, select_named
from kubeproof.models.logic.mistakes import Mistake, require_well_formed
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.variants import bind_guards
from kubeproof.models.typed_store import Design
from kubeproof.models.typed_store.decisions import Origin

MODULE = "kubeproof_own_specification"
DAY_S = 86_400


class SpecificationFile(NamedTuple):
    """An imported file, its names, and the specification that is meant."""

    file: File
    namespace: Mapping[str, object]
    spec: Specification
    assumptions: tuple[Hypothesis, ...] = ()
    """Those under which the specification is what the file says."""

    def locate(self, declaration: str) -> tuple[str, int | None]:
        """Return the file and the line of a declaration; "" is the specification itself."""
        return _locate(self.file, *(self.spec.origins.get(declaration) or self.spec.origins[""]))

    def cite(self, declaration: str) -> Place:
        """Return the line of a declaration with its text."""
        return _cite(*self.locate(declaration))

    def explain(self, mistake: Mistake) -> InvalidInput:
        """Return the mistake with its file and line."""
        return InvalidInput(*self.locate(mistake.declaration), str(mistake))


class DesignFile(NamedTuple):
    """An imported file, and the design on the typed store that is meant."""

    file: File
    design: Design
    assumptions: tuple[Hypothesis, ...] = ()
    """Those under which the design is what the file says."""

    def cite(self, origin: Origin) -> Place:
        """Return the line of a declaration or of an operation, with its text."""
        return _cite(*_locate(self.file, *origin))

    def require_hazards(self, forbidden: Iterable[str]) -> None:
        """Raise InvalidInput unless the design declares each of the hazards of `--forbid`."""
        for name in forbidden:
            if not self.design.hazards:
                raise InvalidInput("--forbid", None, f"expected a hazard, but {self.design.name} declares none; got {name!r}")
            require_known("--forbid", [name], [*self.design.hazards])


def _locate(file: File, path: str, line: int) -> tuple[str, int | None]:
    if Path(path).is_relative_to(file.path.parent):
        return file.format_path(Path(path)), line
    return file.format_path(file.path), None


def _cite(file: str, line: int | None) -> Place:
    """Return a line with its text. Of a function that is the `def`, since a decorator has no name."""
    if line is None:
        return Place("", file, None)
    try:
        source = decode_source(Path(file).read_bytes())
        line = _find_definitions(source).get(line, line)
        return Place("", file, line, quote=shortened(source.split("\n")[line - 1].strip()))
    except OSError, ValueError, SyntaxError, IndexError:  # The file has been edited during the proof.
        return Place("", file, line)


@lru_cache(maxsize=8)
def _find_definitions(source: str) -> dict[int, int]:
    """Return the line of the `def` for each line of a decorator."""
    functions = [node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.FunctionDef) and node.decorator_list]
    return {line: each.lineno for each in functions for line in range(each.decorator_list[0].lineno, each.lineno)}


def is_file_name(name: str) -> bool:
    """Whether the name is FILE.py or FILE.py:NAME, and not that of a specification that ships."""
    return name.endswith(".py") or ".py:" in name


def split_name(name: str) -> tuple[Path, str | None]:
    """Split FILE.py[:NAME]."""
    if name.endswith(".py"):
        return Path(name), None
    path, _, chosen = name.rpartition(":")
    return Path(path), chosen or None


@contextmanager
def import_specification(name: str) -> Iterator[SpecificationFile]:
    """Import FILE.py[:NAME], for a command that cannot use a design. Raises InvalidInput."""
    with import_declaration(name) as found:
        if isinstance(found, DesignFile):
            problem = "expected a Specification; a Design can only be proven, or compared with an audit log or an operator"
            raise InvalidInput(*_locate(found.file, *found.design.origin), problem)
        yield found


@contextmanager
def import_declaration(name: str) -> Iterator[SpecificationFile | DesignFile]:
    """Import FILE.py[:NAME]. Its mistakes and exceptions are InvalidInput, and its output goes to standard error."""
    path, chosen = split_name(name)
    file = WatchedFile(path, MODULE)
    with redirect_stdout(sys.stderr), ExitStack() as stack:
        with _interrupt_at_time_limit():
            module = stack.enter_context(file.import_temporarily())
        file.watch.conclude()
        if design := _choose_design(file, vars(module), chosen):
            origins = [design.origin]
            origins += [decision.origin for decision in design.decisions.values()]
            origins += [claim.origin for claim in (design.properties | design.goals).values()]
            _require_decorators(file, design.name, origins)
            yield DesignFile(file, design, assume_constant(file.watch.settings))
            return
        spec = choose_specification(file, vars(module), chosen)
        found = SpecificationFile(file, vars(module), bind_guards(spec, select_named(vars(module).values())))
        _require_decorators(file, found.spec.name, found.spec.origins.values())
        for step in spec.properties.values():
            file.watch.check_closure(step.body)  # The property of a step is recorded only now.
        try:
            require_well_formed(found.spec)
            file.watch.conclude()
            yield found._replace(assumptions=assume_constant(file.watch.settings))
        except Mistake as mistake:
            raise found.explain(mistake) from None


@contextmanager
def _interrupt_at_time_limit() -> Iterator[None]:
    """Check the limit from a signal, since the user's code does not. Only the main thread can handle one."""
    remaining_s = check_time()
    if remaining_s > DAY_S or current_thread() is not main_thread():
        yield
        return
    handler = signal.signal(signal.SIGALRM, lambda *_: check_time())
    timer = signal.setitimer(signal.ITIMER_REAL, remaining_s + 0.01, 0.1)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, *timer)
        signal.signal(signal.SIGALRM, handler)


def _require_decorators(file: File, name: str, origins: Iterable[tuple[str, int]]) -> None:
    """Raise InvalidInput where a file with declarations of the specification has a function that it does not declare."""
    for path in sorted({Path(path) for path, _ in origins}):
        if not path.is_relative_to(file.path.parent):
            continue
        if path == file.path and (line := find_skipped_declaration(path, file.get_variables(path))):
            problem = 'kubeproof imports this file, so it skips this declaration: move it out of `if __name__ == "__main__"`'
            raise file.make_error(problem, path, line)
        if function := find_undecorated(path, file.get_variables(path)):
            advice = f"declare it with the decorator `{function.decorator}`, or start its name with _"
            raise file.make_error(f"{function.name} is no part of {name}, and nothing calls it: {advice}", path, function.line)


def _choose_design(file: File, namespace: Mapping[str, object], chosen: str | None) -> Design | None:
    """Return the design of this name, or else the only one. Return None if the file has none, or a specification is meant."""
    designs = {name: value for name, value in namespace.items() if isinstance(value, Design)}
    if not designs:
        return None
    declared = {name: value for name, value in namespace.items() if isinstance(value, Design | Specification)}
    if chosen is not None:
        if chosen not in declared:
            raise file.make_error(f"expected a Design in the variable {chosen}{suggest_similar(chosen, declared)}")
        return designs.get(chosen)
    first = next(iter(designs))
    if any(value is not designs[first] for value in declared.values()):
        problem = f"expected one Design or Specification, got {', '.join(declared)}: choose one with {file.path.name}:{first}"
        raise file.make_error(problem, line=1)
    return designs[first]


def choose_specification(file: File, namespace: Mapping[str, object], chosen: str | None) -> Specification:
    """Return the specification of this name, or else the only one. Those that the file imports count only if it declares none."""
    specs = {name: value for name, value in namespace.items() if isinstance(value, Specification)}
    if chosen is not None:
        if chosen not in specs:
            raise file.make_error(f"expected a Specification in the variable {chosen}{suggest_similar(chosen, specs)}")
        return specs[chosen]
    declared_here = {name: spec for name, spec in specs.items() if Path(spec.origins[""][0]) == file.path}
    distinct = {id(spec): name for name, spec in (declared_here or specs).items()}
    if not distinct:
        raise file.make_error("expected a Specification in a variable of the file; found none", line=1)
    first, *others = distinct.values()
    if others:
        line = specs[others[0]].origins[""][1] if declared_here else 1
        names = ", ".join(distinct.values())
        raise file.make_error(f"expected one Specification, got {names}: choose one with {file.path.name}:{first}", line=line)
    return specs[first]
