"""Converts objects between JSON and the form in which the API server works on them. Each type is compiled to a function once.

Both forms have every field that Go always shows: structs that are no pointers, and fields without omitempty. Where such a field
has no value, JSON has null, also for an empty list or map. A decoded object has [] and {} instead, and no null.
"""

from collections.abc import Callable, Iterator, Mapping
from typing import Any, Literal

from kubeproof.impl.apiserver.schema.errors import NotDecodable, StrictProblem, unexpected
from kubeproof.impl.apiserver.schema.types import Field, Type, type_named

Convert = Callable[[Any], Any]
"""Converts a value. Raises NotDecodable."""
Zero = Callable[[], Any]
"""Makes the value of something that is not given."""
STRUCTS: Mapping[str, Any] = {"IntOrString": 0, "Quantity": "0", "Time": None, "MicroTime": None, "JSON": None}
"""Scalars that are structs in Go, which shows them in spite of omitempty."""
ZEROS: Mapping[str, Any] = {"string": "", "bool": False, "int32": 0, "int64": 0, "bytes": "", "SchemaOrList": None, **STRUCTS}


class Codec:
    """Converts values by their types. `scalars` has functions for those scalars that do not stay as they are."""

    def __init__(
        self,
        scalars: Mapping[str, Convert],
        unknown_fields: Literal["keep", "drop", "reject"] = "keep",
        *,
        has_nulls: bool = False,
    ) -> None:
        self._scalars, self._unknown_fields, self._has_nulls = scalars, unknown_fields, has_nulls
        self._compiled: dict[Type, Convert | None] = {}

    def convert(self, value: Any, type_: Type) -> Any:
        """Convert a value. Raises NotDecodable, and StrictProblem for unknown and duplicate fields if it is strict."""
        convert = self._converter(type_)
        return value if convert is None else convert(value)

    def _converter(self, type_: Type) -> Convert | None:
        """The function for a type; None if its values stay as they are."""
        if type_ not in self._compiled:
            self._compiled[type_] = lambda value: self.convert(value, type_)  # for a type that contains itself
            self._compiled[type_] = self._compile(type_)
        return self._compiled[type_]

    def _compile(self, type_: Type) -> Convert | None:
        if type_.is_struct:
            return self._struct(type_)
        if type_.element is None:
            return self._scalars.get(type_.name)
        is_resources = type_.is_map and type_.element.name == "Quantity"
        convert = self._scalars.get("Amount") if is_resources else self._converter(type_.element)
        if convert is None:
            return dict if type_.is_map else list
        return (_map if type_.is_map else _list)(convert, self._zero(type_.element), is_strict=self._unknown_fields == "reject")

    def _struct(self, type_: Type) -> Convert:
        fields = {name: (self._converter(field.type), _shows_empty(field)) for name, field in type_.fields.items()}
        always = [*self._always(type_)]
        keeps_unknown = type_.is_open or self._unknown_fields == "keep"
        is_strict = self._unknown_fields == "reject" and not type_.is_open
        convert_unknown = self._converter(type_named("JSON"))

        def convert(value: Any) -> Any:
            if type(value) is not dict:
                _require(value, dict, is_strict=is_strict)
            found = {}
            name = ""
            try:
                for name, given in value.items():
                    field = fields.get(name)
                    if field is None:
                        if is_strict:
                            raise StrictProblem
                        if keeps_unknown:
                            found[name] = given if convert_unknown is None else convert_unknown(given)
                    elif given is not None:
                        convert_field, shows_empty = field
                        each = given if convert_field is None else convert_field(given)
                        if each or (shows_empty and each is not None):
                            found[name] = each
            except NotDecodable as error:
                raise error.inside(f".{name}") from None
            for name, zero in always:
                if name not in found:
                    found[name] = zero()
            return found

        return convert

    def _always(self, type_: Type) -> Iterator[tuple[str, Zero]]:
        """The fields of a struct that are always there, with their values if they are not given."""
        for name, field in type_.fields.items():
            is_struct = not field.is_pointer and (field.type.is_struct or field.type.name in STRUCTS)
            if field.omit == "never" or (field.omit == "empty" and is_struct):
                zero = _null if field.is_pointer or field.type.name == "bytes" else self._zero(field.type)
                if self._has_nulls or zero() is not None:
                    yield name, zero

    def _zero(self, type_: Type) -> Zero:
        if type_.is_struct:
            return lambda: self.convert({}, type_)
        if type_.element is not None:
            return _null if self._has_nulls else dict if type_.is_map else list
        value = ZEROS[type_.name]
        return lambda: value


def _list(convert_element: Convert, zero: Zero, *, is_strict: bool) -> Convert:
    def convert(value: Any) -> Any:
        if type(value) is not list:
            _require(value, list, is_strict=is_strict)
        found: list[Any] = []
        try:
            for each in value:
                found.append(zero() if each is None else convert_element(each))
        except NotDecodable as error:
            raise error.inside(f"[{len(found)}]") from None
        return found

    return convert


def _map(convert_element: Convert, zero: Zero, *, is_strict: bool) -> Convert:
    def convert(value: Any) -> Any:
        if type(value) is not dict:
            _require(value, dict, is_strict=is_strict)
        found, name = {}, ""
        try:
            for name, each in value.items():
                found[name] = zero() if each is None else convert_element(each)
        except NotDecodable as error:
            raise error.inside(f".{name}") from None
        return found

    return convert


def _require(value: Any, wanted: type, *, is_strict: bool) -> None:
    """Raise NotDecodable for a value of another type, and StrictProblem for an object with duplicate fields."""
    if not isinstance(value, wanted):
        raise unexpected(value, "an object" if wanted is dict else "a list")
    if is_strict:
        raise StrictProblem


def _shows_empty(field: Field) -> bool:
    """Whether JSON shows the field also with a value such as 0 and {}, if this is given."""
    return field.is_pointer or field.type.name in STRUCTS or (field.type.name == "bytes" and field.omit == "never")


def _null() -> None:
    return None
