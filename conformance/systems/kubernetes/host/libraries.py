"""RE2 and the parser of CEL, as the API server takes them (impl/apiserver/libraries.py). Each is imported on first use."""

from __future__ import annotations

from functools import cache, lru_cache
from typing import TYPE_CHECKING

from kubeproof.impl.apiserver.libraries import Libraries, Pattern
from kubeproof.impl.protobuf import as_data, read_fields

if TYPE_CHECKING:
    from cel_expr_python.cel import Env

MACROS = "extensions: [{name: optional}, {name: lists}, {name: two-var-comprehensions}]"
"""The extensions of CEL that Kubernetes has and that add syntax."""
TOO_DEEP = (
    "kubeproof reads 32 levels of nesting, and Kubernetes 250: group long chains such as a + b + c + d as (a + b) + (c + d)"
)
VALUE_OF_ANY = 2


class _Installed:
    """The packages google-re2 and cel-expr-python."""

    def pattern(self, text: str) -> Pattern:
        """Compile a regular expression. Raises ValueError with the reason."""
        return _pattern(text)

    def parse_cel(self, text: str) -> bytes:
        """Parse an expression and expand its macros, into the protobuf message cel.expr.ParsedExpr. Raises ValueError."""
        try:
            parsed = _parser().compile(text, disable_check=True).serialize()
        except (RuntimeError, TypeError) as error:  # TypeError: the text is not Unicode
            if str(error).startswith("CANCELLED: Expression recursion"):
                raise ValueError(TOO_DEEP) from None
            raise ValueError(str(error).removeprefix("INVALID_ARGUMENT: ").removesuffix(" [INVALID_ARGUMENT]")) from None
        return as_data(dict(read_fields(parsed))[VALUE_OF_ANY])


LIBRARIES: Libraries = _Installed()


@lru_cache(1024)
def _pattern(text: str) -> Pattern:
    import re2

    options = re2.Options()
    options.log_errors, options.never_capture, options.max_mem = False, True, 64 << 20
    try:
        pattern: Pattern = re2.compile(text, options)
    except re2.error as error:
        reason = error.args[0]
        raise ValueError(
            f"error parsing regexp: {reason.decode(errors='replace') if isinstance(reason, bytes) else reason}"
        ) from None
    return pattern


@cache
def _parser() -> Env:
    from cel_expr_python import cel

    return cel.NewEnv(config=cel.NewEnvConfigFromYaml(MACROS))
