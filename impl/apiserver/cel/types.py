"""The types of expressions."""

from collections.abc import Mapping
from dataclasses import dataclass, field


@dataclass(frozen=True, slots=True)
class Type:
    """Types are the same if their names and parameters are. A name that begins with $ stands for any type."""

    name: str
    parameters: tuple[Type, ...] = ()
    fields: Mapping[str, Type] | None = field(default=None, hash=False)
    """Only objects have them."""

    def __str__(self) -> str:
        return f"{self.name}({', '.join(map(str, self.parameters))})" if self.parameters else self.name


BOOL, INT, UINT, DOUBLE, STRING, BYTES = map(Type, ("bool", "int", "uint", "double", "string", "bytes"))
NULL, DYN, TYPE = map(Type, ("null_type", "dyn", "type"))
LIST, MAP, OPTIONAL = map(Type, ("list", "map", "optional_type"))
DURATION, TIMESTAMP = Type("google.protobuf.Duration"), Type("google.protobuf.Timestamp")
IP, CIDR = Type("net.IP"), Type("net.CIDR")
NAMED = {
    each.name: each
    for each in (BOOL, INT, UINT, DOUBLE, STRING, BYTES, NULL, TYPE, LIST, MAP, OPTIONAL, DURATION, TIMESTAMP, IP, CIDR)
}
"""The types that expressions can name, as in `type(self) == int`."""


def list_of(element: Type) -> Type:
    """Return the type of lists."""
    return Type(LIST.name, (element,))


def map_of(key: Type, value: Type) -> Type:
    """Return the type of maps."""
    return Type(MAP.name, (key, value))


def optional_of(value: Type) -> Type:
    """Return the type of values that may be absent."""
    return Type(OPTIONAL.name, (value,))


def object_of(name: str, fields: Mapping[str, Type]) -> Type:
    """Return the type of objects with these fields."""
    return Type(name, fields=fields)


JSON_PATCH = object_of("JSONPatch", {"op": STRING, "from": STRING, "path": STRING, "value": DYN})


def is_partial_object(name: str) -> bool:
    """Whether a type is Object, Object.spec or the like, with which policies mutate. These have any field."""
    return name.partition(".")[0] == "Object"


RESERVED = frozenset(
    ("true", "false", "null", "in", "as", "break", "const", "continue", "else", "for", "function", "if", "import", "let")
) | {"loop", "package", "namespace", "return", "var", "void", "while"}
"""Words of the language. A field with such a name is also called __name__."""
