"""Supplies the reference API server with RE2, which has the syntax of Go's regular expressions.

`impl/` may import only the standard library, so it takes the engine as an argument (`impl/apiserver/libraries.py`). The harness
passes `LIBRARIES`. The package google-re2 is imported only when the first pattern is compiled.
"""

from functools import lru_cache

from kubeproof.impl.apiserver.libraries import Libraries, Pattern


class _Installed:
    """The package google-re2."""

    def pattern(self, text: str) -> Pattern:
        """Compile a regular expression. Raises ValueError with the reason."""
        return _compile_pattern(text)


LIBRARIES: Libraries = _Installed()


@lru_cache(1024)
def _compile_pattern(text: str) -> Pattern:
    import re2

    options = re2.Options()
    options.log_errors = False
    options.never_capture = True
    options.max_mem = 64 << 20
    try:
        pattern: Pattern = re2.compile(text, options)
    except re2.error as error:
        reason = error.args[0]
        raise ValueError(
            f"error parsing regexp: {reason.decode(errors='replace') if isinstance(reason, bytes) else reason}"
        ) from None
    return pattern
