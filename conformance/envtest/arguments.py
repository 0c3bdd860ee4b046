"""The arguments of kube-apiserver or etcd. Each flag is read by the code that implements it, and the rest is an error."""

from collections.abc import Collection, Mapping, Sequence
from fnmatch import fnmatchcase

from kubeproof.conformance.run.results.result import InvalidInput

IGNORE = "KUBEPROOF_ENVTEST_IGNORE"
"""The variable that names the flags, gates, plugins and versions that do not matter to a suite."""
TRUE = ("1", "t", "T", "true", "TRUE", "True")
FALSE = ("0", "f", "F", "false", "FALSE", "False")


class Arguments:
    """Flags as pflag reads them. What is `ignored` counts as not given, be it a flag or an item of a list."""

    def __init__(self, executable: str, words: Sequence[str], ignored: Collection[str] = ()) -> None:
        self._executable = executable
        self._ignored = ignored
        self._values: dict[str, list[str]] = {}
        remaining = [word for word in reversed(words) if word]  # The templates of envtest yield empty words.
        while remaining:
            word = remaining.pop()
            if not word.startswith("-"):
                raise InvalidInput(executable, None, f"expected a flag, got {word!r}")
            name, has_value, value = word.lstrip("-").partition("=")
            if not has_value:
                value = remaining.pop() if remaining and not remaining[-1].startswith("-") else "true"
            name = name.replace("_", "-")
            if name not in ignored:
                self._values.setdefault(name, []).append(value)

    def take(self, name: str, default: str = "") -> str:
        """Return the last value of a flag."""
        return self._values.pop(name, [default])[-1] or default

    def take_list(self, name: str) -> list[str]:
        """Return the items of a flag that may be repeated, and whose values are separated by commas."""
        items = [item.strip() for value in self._values.pop(name, ()) for item in value.split(",")]
        return [item for item in items if item and item.partition("=")[0] not in self._ignored]

    def take_boolean(self, name: str, *, default: bool) -> bool:
        """Return the value of a boolean flag. Raises InvalidInput."""
        return self.parse_boolean(name, self.take(name, str(default)))

    def parse_boolean(self, name: str, text: str) -> bool:
        """Read a boolean in the value of a flag. Raises InvalidInput."""
        if text not in TRUE + FALSE:
            raise self.invalid(name, f"expected true or false, got {text!r}")
        return text in TRUE

    def require_no_others(self, irrelevant: Collection[str], fixed: Mapping[str, str]) -> None:
        """Raise InvalidInput if a flag is left, unless it matches an `irrelevant` pattern or has its `fixed` value."""
        for name, values in self._values.items():
            if values[-1] != fixed.get(name) and not any(fnmatchcase(name, pattern) for pattern in irrelevant):
                raise self.unsupported(name, repr(values[-1]) if name in fixed else "this flag", name)

    def invalid(self, name: str, problem: str) -> InvalidInput:
        """Return the error for a flag."""
        return InvalidInput(f"{self._executable} --{name}", None, problem)

    def unsupported(self, name: str, what: str, key: str) -> InvalidInput:
        """Return the error for what the reference lacks. `key` is its name among those to ignore."""
        return self.invalid(name, f"{what} is not supported. If the tests do not depend on it, add {key} to {IGNORE}")
