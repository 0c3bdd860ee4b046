"""Divides a module into the parts that can change on their own, with the names that each defines and uses.

Names are dotted and absolute, without `kubeproof.`: the constant `LIMIT` of impl/raft/log.py is `impl.raft.log.LIMIT`.
"""

import ast
from collections.abc import Iterable, Iterator
from copy import copy
from dataclasses import dataclass, field
from enum import Enum, auto
from functools import cached_property

Function = ast.FunctionDef | ast.AsyncFunctionDef

PACKAGES = frozenset({"models", "impl", "conformance", "tests", "tools", "benchmarks"})
ANYTHING = "*"
"""Code that passes a module on, as in `vars(module)`, uses this name of it."""


class Kind(Enum):
    """What a part is."""

    BODY = auto()
    """Of a function or a method, without its docstring. It matters only where it is executed."""
    IMPORT = auto()
    """Of one name, anywhere in the module."""
    DECLARATION = auto()
    """The head of a function, a class without its methods, or a constant, if no code of the project runs for it."""
    COMPUTATION = auto()
    """Any other statement. Their order matters."""


@dataclass(frozen=True)
class Part:
    """A piece of a module. Two are equal if they differ only in comments and layout."""

    kind: Kind
    defines: frozenset[str]
    """The names that it binds, and those of the objects that it adds to, as `@spec.action` does to `spec`."""
    code: str
    uses: frozenset[str] = field(compare=False)
    function: str = field(default="", compare=False)
    """The qualified name of the function, for a body."""


def join(*names: str) -> str:
    """Return a dotted name. The package kubeproof itself has the empty name."""
    return ".".join(filter(None, names))


def name_module(path: str) -> str:
    """Return the dotted name of a module in the checkout."""
    return f"/{path}".removesuffix(".py").removesuffix("/__init__").replace("/", ".")[1:]


def outline(path: str, source: bytes) -> list[Part]:
    """Return the parts of a module in their order. Raises SyntaxError."""
    return list(_Module(name_module(path), ast.parse(source, path)).list_parts())


@dataclass
class _Module:
    name: str
    tree: ast.Module

    def list_parts(self) -> Iterator[Part]:
        for alias, targets in self._imports.items():
            code = " ".join(sorted(targets))
            yield Part(Kind.IMPORT, self._qualify(alias), code, frozenset(targets))
        for statement in self.tree.body:
            if isinstance(statement, Function):
                yield from self._divide_function(statement, statement.name)
            elif isinstance(statement, ast.ClassDef):
                yield from self._divide_class(statement)
            elif not _only_imports(statement):
                yield self._describe_statement(statement)

    def _divide_function(self, function: Function, name: str) -> Iterator[Part]:
        head = copy(function)
        head.body = function.body[:1] if ast.get_docstring(function) is not None else []
        defaults = [default for default in (*function.args.defaults, *function.args.kw_defaults) if default]
        # A decorator may read the annotations, as those of the specifications do.
        evaluated: list[ast.AST] = (
            [head] if self._runs_project(function.decorator_list) else [*function.decorator_list, *defaults]
        )
        yield self._describe_definition(head, name, evaluated)

        body = ast.Module(function.body[len(head.body) :], [])
        # An argument of a test may name a fixture.
        uses = self._list_uses([body, function.args]) | self._qualify(name, name.partition(".")[0])
        yield Part(Kind.BODY, self._qualify(name), ast.dump(body), uses, name)

    def _divide_class(self, class_: ast.ClassDef) -> Iterator[Part]:
        methods = [member for member in class_.body if isinstance(member, Function)]
        shell = copy(class_)
        shell.body = [member for member in class_.body if not isinstance(member, Function)]
        # A new method changes what existing code does only if it overrides one, or if Python itself calls it.
        overriding = sorted(method.name for method in methods if class_.bases or method.name.startswith("__"))
        shell.body.append(ast.Expr(ast.Constant(" ".join(overriding))))
        yield self._describe_definition(shell, class_.name, [shell])
        for method in methods:
            yield from self._divide_function(method, f"{class_.name}.{method.name}")

    def _describe_definition(self, definition: Function | ast.ClassDef, name: str, evaluated: list[ast.AST]) -> Part:
        calls = [node for root in evaluated for node in ast.walk(root) if isinstance(node, ast.Call)]
        kind = Kind.COMPUTATION if self._runs_project([*definition.decorator_list, *calls]) else Kind.DECLARATION
        decorators = [node.func if isinstance(node, ast.Call) else node for node in definition.decorator_list]
        owners = [_spell(node.value) for node in decorators if isinstance(node, ast.Attribute)]
        defines = self._qualify(name) | self._find_objects(owner.partition(".")[0] for owner in owners)
        return Part(kind, defines, ast.dump(definition), self._list_uses(evaluated))

    def _describe_statement(self, statement: ast.stmt) -> Part:
        defines = self._qualify(*_list_bound_names(statement)) | self._find_changed_objects(statement)
        kind = Kind.COMPUTATION if self._runs_project([statement]) else Kind.DECLARATION
        return Part(kind, defines, ast.dump(statement), self._list_uses([statement]))

    def _find_changed_objects(self, statement: ast.stmt) -> frozenset[str]:
        """Return the objects that a statement may change. What a test sets up in the product is no change of the product."""
        package = self.name.partition(".")[0]
        return frozenset(name for name in self._find_objects(_list_changed_names(statement)) if name.startswith(package))

    def _runs_project(self, nodes: Iterable[ast.AST]) -> bool:
        """Return whether some code reads a name of the project, through which it may call a function or find a file."""
        return bool(self._find_objects(_list_read_names(nodes)))

    def _find_objects(self, names: Iterable[str]) -> frozenset[str]:
        """Return the absolute names of those that the project defines, unlike `len` or `pytest`."""
        found: set[str] = set()
        for name in names:
            found.update(target for target in self._imports.get(name, ()) if target.partition(".")[0] in PACKAGES)
            if name in self._own_names:
                found.add(join(self.name, name))
        return frozenset(found)

    def _list_uses(self, nodes: Iterable[ast.AST]) -> frozenset[str]:
        """Return the names that some code uses. With `a.b.c`, it also uses `a.b` and `a`."""
        uses: set[str] = set()
        waiting = list(nodes)
        while waiting:
            match node := waiting.pop():
                case ast.Name() | ast.Attribute() if spelled := _spell(node):
                    for name in self._resolve(spelled):
                        uses.update(_list_prefixes(join(name, ANYTHING)))
                case ast.arg(arg=argument):
                    uses.update(self._resolve(argument))
                case ast.Constant(value=str(text)) if text.startswith("kubeproof."):  # as for monkeypatch.setattr
                    uses.add(_shorten_name(text))
                case _:
                    waiting += ast.iter_child_nodes(node)
        return frozenset(uses)

    def _resolve(self, spelled: str) -> frozenset[str]:
        """Return the name in this module, and what it is imported as. A local variable may hide both, which selects more."""
        first, _, rest = spelled.partition(".")
        return self._qualify(spelled).union(join(target, rest) for target in self._imports.get(first, ()))

    def _qualify(self, *names: str) -> frozenset[str]:
        return frozenset(join(self.name, name) for name in names)

    @cached_property
    def _imports(self) -> dict[str, set[str]]:
        return _list_imports(ast.walk(self.tree))

    @cached_property
    def _own_names(self) -> set[str]:
        return {"__file__"}.union(*map(_list_bound_names, self.tree.body))


def _list_imports(nodes: Iterable[ast.AST]) -> dict[str, set[str]]:
    """Return what each imported name stands for. The project has no relative imports."""
    imports: dict[str, set[str]] = {}
    for node in nodes:
        if isinstance(node, ast.ImportFrom):
            for alias in node.names:
                imports.setdefault(alias.asname or alias.name, set()).add(_shorten_name(f"{node.module}.{alias.name}"))
        elif isinstance(node, ast.Import):
            for alias in node.names:
                target = alias.name if alias.asname else alias.name.partition(".")[0]
                imports.setdefault(alias.asname or target, set()).add(_shorten_name(target))
    return imports


def _shorten_name(dotted: str) -> str:
    return "" if dotted == "kubeproof" else dotted.removeprefix("kubeproof.")


def _list_bound_names(statement: ast.stmt) -> set[str]:
    if isinstance(statement, Function | ast.ClassDef):
        return {statement.name}
    nodes = list(ast.walk(statement))
    variables = {node.id for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)}
    return variables | {node.name for node in nodes if isinstance(node, Function | ast.ClassDef)}


def _list_read_names(roots: Iterable[ast.AST]) -> set[str]:
    nodes = (node for root in roots for node in ast.walk(root))
    return {node.id for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load)}


def _only_imports(statement: ast.stmt) -> bool:
    if isinstance(statement, ast.If):
        return all(map(_only_imports, [*statement.body, *statement.orelse]))
    return isinstance(statement, ast.Import | ast.ImportFrom)


def _list_changed_names(statement: ast.stmt) -> set[str]:
    """Return the names of the objects that a statement may change, unlike the functions and constants that it only uses."""
    changed: list[ast.AST] = []
    for node in ast.walk(statement):
        match node:
            case ast.Attribute(ctx=ast.Store() | ast.Del()) | ast.Subscript(ctx=ast.Store() | ast.Del()):
                changed.append(node.value)  # TABLE[key] = value
            case ast.Expr(value=ast.Call(func=ast.Attribute(value=owner)) as call):
                changed += [owner, *filter(_is_variable, _list_arguments(call))]  # TABLE.update(rows), helpers.add(spec)
            case ast.Expr(value=ast.Call() as call):
                changed += _list_arguments(call)  # add_rules(spec)
            case ast.Call(func=ast.Attribute(value=owner)) if _is_variable(owner):
                changed.append(owner)  # leader = link.product.relation(...)
            case ast.Assign(targets=[target], value=ast.Call(func=ast.Name()) as call) if not _spell(target)[:1].isupper():
                # After `live = Liveness(spec)`, a change of `live` changes `spec`.
                changed += filter(_is_variable, _list_arguments(call))
    return _list_read_names(changed)


def _list_arguments(call: ast.Call) -> list[ast.expr]:
    return [*call.args, *(keyword.value for keyword in call.keywords)]


def _is_variable(node: ast.AST) -> bool:
    """Return whether an expression is a name in lower case, or an attribute of one. Constants and classes do not change."""
    return _spell(node).partition(".")[0].islower()


def _spell(node: ast.AST) -> str:
    """Return an expression such as `a.b.c` as text, and the empty text for any other."""
    match node:
        case ast.Name(id=name):
            return name
        case ast.Attribute(value=value, attr=attribute) if start := _spell(value):
            return f"{start}.{attribute}"
    return ""


def _list_prefixes(name: str) -> Iterator[str]:
    while name:
        yield name
        name = name.rpartition(".")[0]
