"""RE2, as the API server takes it (impl/apiserver/libraries.py). It is imported on first use."""

from __future__ import annotations

from functools import lru_cache

from kubeproof.impl.apiserver.libraries import Libraries, Pattern


class _Installed:
    """The package google-re2."""

    def pattern(self, text: str) -> Pattern:
        """Compile a regular expression. Raises ValueError with the reason."""
        return _pattern(text)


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
