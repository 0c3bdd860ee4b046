"""OpenAPI 2 (Swagger): one document about all kinds, made of those of version 3. Helm and older clients read it."""

from collections.abc import Iterable

from kubeproof.impl.apiserver.openapi_schemas import PREFIX, Schema
from kubeproof.impl.apiserver.strategy import Object


def swagger(documents: Iterable[Object]) -> Object:
    """The document with the addresses and the schemas of all given ones."""
    found: Object = {"swagger": "2.0", "paths": {}, "definitions": {}}
    for document in documents:
        found["info"] = document["info"]
        found["paths"] |= {address: _address(each) for address, each in document["paths"].items()}
        schemas = document["components"]["schemas"]
        found["definitions"] |= {name: _schema(each) for name, each in schemas.items() if name not in found["definitions"]}
    return found


def _address(address: Object) -> Object:
    return {name: [*map(_parameter, each)] if name == "parameters" else _operation(each) for name, each in address.items()}


def _operation(operation: Object) -> Object:
    found = {name: each for name, each in operation.items() if name.startswith("x-")}
    found["responses"] = {
        code: {"description": each["description"], "schema": _of_content(each)} for code, each in operation["responses"].items()
    }
    if body := operation.get("requestBody"):
        found["consumes"] = [*body["content"]]
        given = {"name": "body", "in": "body", "required": True, "schema": _of_content(body)}
        found["parameters"] = [given, *map(_parameter, operation["parameters"])]
    return found


def _of_content(message: Object) -> Schema:
    return _schema(next(iter(message["content"].values()))["schema"])


def _parameter(parameter: Object) -> Object:
    return {name: each for name, each in parameter.items() if name != "schema"} | dict(parameter["schema"])


def _schema(schema: Schema) -> Schema:
    """A reference may have a description beside it here, and quantities are strings."""
    found = dict(schema)
    if "allOf" in found:
        found |= found.pop("allOf")[0]
    if found.pop("oneOf", None):
        found["type"] = "string"
    if "$ref" in found:
        found["$ref"] = found["$ref"].replace(PREFIX, "#/definitions/")
    if "properties" in found:
        found["properties"] = {name: _schema(each) for name, each in found["properties"].items()}
    return found | {name: _schema(found[name]) for name in ("items", "additionalProperties") if isinstance(found.get(name), dict)}
