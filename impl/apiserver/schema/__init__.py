"""The types of Kubernetes' built-in kinds, and how their objects look in JSON."""

from kubeproof.impl.apiserver.schema.descriptions import description
from kubeproof.impl.apiserver.schema.errors import NotDecodable
from kubeproof.impl.apiserver.schema.gated import drop_gated_fields
from kubeproof.impl.apiserver.schema.objects import decode, encode, load
from kubeproof.impl.apiserver.schema.parsing import TOO_DEEP, is_too_deep, parse, plain, text_of
from kubeproof.impl.apiserver.schema.protobuf import parse_protobuf
from kubeproof.impl.apiserver.schema.strict import repeated_keys, strict_problems, unknown_path
from kubeproof.impl.apiserver.schema.types import Field, Type, type_named, type_of

__all__ = [
    "TOO_DEEP",
    "Field",
    "NotDecodable",
    "Type",
    "decode",
    "description",
    "drop_gated_fields",
    "encode",
    "is_too_deep",
    "load",
    "parse",
    "parse_protobuf",
    "plain",
    "repeated_keys",
    "strict_problems",
    "text_of",
    "type_named",
    "type_of",
    "unknown_path",
]
