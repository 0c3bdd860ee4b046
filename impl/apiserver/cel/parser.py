"""Parses an expression by recursive descent (cel-go, parser/gen/CEL.g4)."""

from collections.abc import Iterator
from contextlib import contextmanager
from itertools import pairwise

from kubeproof.impl.apiserver.cel.macros import expand
from kubeproof.impl.apiserver.cel.syntax import CompileError, Node
from kubeproof.impl.apiserver.cel.tokens import CONSTANTS, END, Token, locate, read_number, read_string, tokenize
from kubeproof.impl.apiserver.cel.types import RESERVED

CODE_POINTS_MAX = 100_000
NESTING_MAX = 50
HEIGHT_MAX = 200
"""Kubernetes admits 250 for both. Python's stack has no room for that, here and in the checker."""
LOGICAL = ("||", "&&")
RELATIONS = ("<", "<=", ">", ">=", "==", "!=", "in")
PRECEDENCE = (("||",), ("&&",), RELATIONS, ("+", "-"), ("*", "/", "%"))
"""The binary operators, from the loosest to the tightest."""


def parse(source: str) -> Node:
    """Return the tree of an expression, with expanded macros and without types. Raises CompileError."""
    if len(source) > CODE_POINTS_MAX:
        raise CompileError(f"expression is larger than codepoint limit {CODE_POINTS_MAX}")
    tree = _Parser(source).parse()
    if _measure_height(tree) > HEIGHT_MAX:
        raise CompileError(
            f"kubeproof reads {HEIGHT_MAX} levels of operations, and Kubernetes 250: "
            "group long chains such as a + b + c + d as (a + b) + (c + d)"
        )
    return tree


def _measure_height(tree: Node) -> int:
    height = 0
    level = tree.parts
    while level:
        height += 1
        level = [part for node in level for part in node.parts]
    return height


def _balance(function: str, terms: list[Node]) -> Node:
    """Join the terms of && or || in a tree of the least height, so that such a chain may have any length."""
    if len(terms) == 1:
        return terms[0]
    middle = (len(terms) + 1) // 2
    return Node("call", function, [_balance(function, terms[:middle]), _balance(function, terms[middle:])])


class _Parser:
    """Has a method for each rule of the grammar."""

    def __init__(self, source: str) -> None:
        self._source = source
        self._tokens = tokenize(source)
        self._position = 0
        self._nesting = 0

    def parse(self) -> Node:
        """Read all tokens."""
        tree = self._parse_expression()
        self._expect(END, "an operator")
        return tree

    def _parse_expression(self) -> Node:
        if self._nesting > NESTING_MAX:
            raise CompileError(
                f"kubeproof reads {NESTING_MAX} levels of nesting in brackets and conditionals, and Kubernetes 250"
            )
        self._nesting += 1
        node = self._parse_binary()
        if self._accept("?"):
            if_true = self._parse_binary()
            self._expect(":")
            node = Node("call", "_?_:_", [node, if_true, self._parse_expression()])
        self._nesting -= 1
        return node

    def _parse_binary(self, level: int = 0) -> Node:
        if level == len(PRECEDENCE):
            return self._parse_unary()
        start = self._position
        node = self._parse_binary(level + 1)
        while (operator := self._peek().kind) in PRECEDENCE[level]:
            middle = self._position
            self._take()
            terms = [node, self._parse_binary(level + 1)]
            if operator in RELATIONS:
                terms[0].text = self._quote_tokens(start, middle)
                terms[1].text = self._quote_tokens(middle + 1, self._position)
            while operator in LOGICAL and self._accept(operator):
                terms.append(self._parse_binary(level + 1))
            node = _balance("@in" if operator == "in" else f"_{operator}_", terms)
        return node

    def _quote_tokens(self, start: int, end: int) -> str:
        """Return the source of some tokens, with one space for any layout and comments between two."""
        tokens = self._tokens[start:end]
        spaces = [" " * (after.offset > before.offset + len(before.text)) for before, after in pairwise(tokens)]
        return "".join(space + token.text for space, token in zip(["", *spaces], tokens, strict=True))

    def _parse_unary(self) -> Node:
        operator = self._peek().kind
        if operator not in ("!", "-") or self._is_at_negative_number():
            return self._parse_member()
        count = 0
        while self._accept(operator):
            count += 1
        operand = self._parse_member()
        return Node("call", f"{operator}_", [operand]) if count % 2 else operand

    def _parse_member(self) -> Node:
        node = self._parse_primary()
        while True:
            if self._accept("["):
                function = "_[?_]" if self._accept("?") else "_[_]"
                node = Node("call", function, [node, self._parse_expression()])
                self._expect("]")
            elif not self._accept("."):
                return node
            elif self._accept("?"):
                node = Node("call", "_?._", [node, Node("literal", value=self._parse_field())])
            elif self._peek().kind == "name" and self._peek(1).kind == "(":
                node = self._parse_arguments(Node("method", self._take().text, [node]))
            else:
                node = Node("select", self._parse_field(), [node])

    def _parse_primary(self) -> Node:
        if self._accept("("):
            node = self._parse_expression()
            self._expect(")")
            return node
        if self._accept("["):
            return self._parse_entries(Node("list"), "]")
        if self._accept("{"):
            return self._parse_entries(Node("map"), "}")
        if self._peek().kind in (".", "name"):
            return self._parse_named()
        return self._parse_literal()

    def _parse_named(self) -> Node:
        """Read a variable, a call of a function, or a struct such as Object.spec{replicas: 1}."""
        dot = "." if self._accept(".") else ""
        first = self._expect("name", "a name")
        ahead = 0
        while self._peek(ahead).kind == "." and self._peek(ahead + 1).kind == "name":
            ahead += 2
        if self._peek(ahead).kind == "{":
            name = first.text + "".join(self._take().text for _ in range(ahead))
            self._expect("{")
            return self._parse_entries(Node("struct", name), "}")
        if first.text in RESERVED:
            raise locate(self._source, first.offset, f"reserved identifier: {first.text}")
        if self._peek().kind == "(":
            return self._parse_arguments(Node("call", dot + first.text))
        return Node("variable", dot + first.text)

    def _parse_arguments(self, call: Node) -> Node:
        self._expect("(")
        first = self._peek()
        if not self._accept(")"):
            call.parts.append(self._parse_expression())
            while self._accept(","):
                call.parts.append(self._parse_expression())
            self._expect(")", "',' or ')'")
        with self._blaming(first):
            return expand(call)

    def _parse_entries(self, node: Node, closing: str) -> Node:
        """Fill a list, a map or a struct. A comma may follow the last entry, also if there is none."""
        fields = []
        optional = []
        count = 0
        has_more = not self._accept(",")
        while has_more and self._peek().kind != closing:
            if self._accept("?"):
                optional.append(count)
            if node.kind == "struct":
                fields.append(self._parse_field())
                self._expect(":")
            elif node.kind == "map":
                node.parts.append(self._parse_expression())
                self._expect(":")
            node.parts.append(self._parse_expression())
            count += 1
            has_more = self._accept(",")
        self._expect(closing, f"',' or '{closing}'" if count else "")
        node.names = tuple(fields)
        node.optional = tuple(optional)
        return node

    def _parse_field(self) -> str:
        if self._peek().kind == "quoted_name":
            return self._take().text.strip("`")
        return self._expect("name", "the name of a field").text

    def _parse_literal(self) -> Node:
        # The sign is a part of the literal, since the least int has no positive counterpart.
        is_negative = self._is_at_negative_number() and self._accept("-")
        token = self._take()
        if token.kind in CONSTANTS:
            return Node("literal", value=CONSTANTS[token.kind])
        with self._blaming(token, "Syntax error: "):
            if token.kind == "string":
                return Node("literal", value=read_string(token))
            if token.kind in ("int", "uint", "double"):
                return Node("literal", value=read_number(token, is_negative=is_negative))
        raise self._reject(token, "an expression")

    # ---- tokens

    def _peek(self, ahead: int = 0) -> Token:
        """The callers look no further than the end."""
        return self._tokens[self._position + ahead]

    def _is_at_negative_number(self) -> bool:
        return self._peek().kind == "-" and self._peek(1).kind in ("int", "double")

    def _take(self) -> Token:
        token = self._peek()
        self._position += 1
        return token

    def _accept(self, kind: str) -> bool:
        """Take the next token if it is of a kind."""
        is_next = self._peek().kind == kind
        if is_next:
            self._position += 1
        return is_next

    def _expect(self, kind: str, expected: str = "") -> Token:
        token = self._take()
        if token.kind != kind:
            raise self._reject(token, expected or f"'{kind}'")
        return token

    def _reject(self, token: Token, expected: str) -> CompileError:
        found = "the end" if token.kind == END else repr(token.text)
        return locate(self._source, token.offset, f"Syntax error: expected {expected}, got {found}")

    @contextmanager
    def _blaming(self, token: Token, prefix: str = "") -> Iterator[None]:
        """Give a ValueError the place of a token."""
        try:
            yield
        except ValueError as error:
            raise locate(self._source, token.offset, f"{prefix}{error}") from None
