"""What is known about the functions of the standard library. A recorded function may call only those that are listed here."""

import random
import sys
from collections.abc import Sequence
from pathlib import Path, PurePath
from types import BuiltinMethodType, MethodType, MethodWrapperType, ModuleType
from typing import Any


class _Functions:
    """A set of functions. Each is given by its full name, or by that of its class or module. Built-in ones have no prefix."""

    def __init__(self, names: str) -> None:
        self._prefixes = tuple(f"{name}." for name in names.split())

    def __contains__(self, name: str) -> bool:
        return f"{name}.".startswith(self._prefixes)


OUTPUT = _Functions("print logging pprint.pprint pprint.pp warnings.warn io.TextIOWrapper.write io.TextIOWrapper.flush")
"""These return nothing that depends on their arguments."""
CARRIERS = _Functions("""
    all any bool callable dict enumerate filter getattr isinstance iter len list map max min next object reversed setattr sorted
    sum super tuple zip generator collections.deque collections.OrderedDict collections.defaultdict contextlib.nullcontext
    copy.copy copy.replace dataclasses.replace functools.partial functools.reduce functools.wraps itertools types.SimpleNamespace
    typing.cast operator.and_ operator.or_ operator.iand operator.ior operator.inv operator.invert operator.rshift operator.eq
    operator.ne operator.lt operator.le operator.gt operator.ge operator.add operator.sub operator.mul operator.attrgetter
    operator.itemgetter
""")
"""These pass a placeholder on, or use its operators. watch.py checks their keys, and the classes of `isinstance`."""
CALLERS = _Functions("filter iter map max min sorted list.sort collections.defaultdict functools.reduce itertools")
"""The carriers that call a function which they are given."""
_PURE = _Functions("""
    abs ascii bin bytearray bytes chr classmethod divmod float format frozenset hasattr hex int issubclass locals mappingproxy oct
    ord pow property range repr round set slice staticmethod str type vars globals base64 binascii bisect collections contextlib
    copy dataclasses decimal enum fnmatch fractions functools hashlib heapq inspect.signature ipaddress json math operator
    posixpath.join posixpath.basename posixpath.dirname re string struct textwrap types typing urllib.parse uuid.uuid3 uuid.uuid5
    zlib datetime.timedelta time.sleep tomllib csv posixpath.abspath posixpath.realpath posixpath.splitext
    io.StringIO io.TextIOWrapper io.BufferedReader io.BufferedWriter yaml.safe_load yaml.safe_load_all
""")
"""These give equal results for equal constants. A file is checked when it is opened."""
_UNSTABLE = _Functions("""
    hash id secrets time numpy.random random.SystemRandom tempfile uuid.uuid1 uuid.uuid4 uuid.uuid6 uuid.uuid7 uuid.uuid8
    uuid.getnode datetime.date.today datetime.datetime.today datetime.datetime.now datetime.datetime.utcnow posix.urandom
    posix.getrandom posix.getpid posix.getppid posix.times posix.uname platform.node socket thread.get_ident
""")


def get_receiver(function: object) -> object:
    """Return the object whose method this is, or None."""
    is_method = isinstance(function, MethodType | BuiltinMethodType | MethodWrapperType)
    receiver = getattr(function, "__self__", None) if is_method else None
    return None if isinstance(receiver, ModuleType) else receiver


def name_function(function: Any) -> str:
    """Return a name such as `time.time`, `dict.get` or `len`."""
    receiver = get_receiver(function)
    owner = getattr(function, "__objclass__", None) if receiver is None else receiver
    if owner is not None and not is_users(function):
        classes = (owner if isinstance(owner, type) else type(owner)).__mro__
        return f"{name_function(next(each for each in classes if not is_users(each)))}.{function.__name__}"
    named = function if hasattr(function, "__qualname__") else type(function)
    return f"{named.__module__}.{named.__qualname__}".lstrip("_").removeprefix("builtins.")


def _get_package(function: object) -> str:
    return (getattr(function, "__module__", None) or "builtins").partition(".")[0]


def is_ours(function: object) -> bool:
    """Whether a function or class is kubeproof's."""
    return _get_package(function) == "kubeproof"


def is_users(function: object) -> bool:
    """Whether a function or class is neither kubeproof's nor of a known library. A user's file may hide a standard module."""
    package = _get_package(function)
    if package in sys.stdlib_module_names:
        return is_ours(type(getattr(sys.modules.get(package), "__loader__", None)))
    return package not in ("kubeproof", "yaml")


def is_pure(function: Any, arguments: Sequence[object]) -> bool:
    """Whether a call gives equal results for equal constants."""
    receiver = get_receiver(function)
    if sys.stdin and any(each is sys.stdin for each in (receiver, *arguments)):
        return False
    if isinstance(receiver, PurePath):
        return hasattr(PurePath, function.__name__) or function.__name__ in ("resolve", "absolute")
    return function is Path or is_seeding(function, arguments) or name_function(function) in _PURE


def is_seeding(function: object, arguments: Sequence[object]) -> bool:
    """Whether a call gives a seed to a random generator."""
    return name_function(function) in ("random.Random", "random.Random.seed") and any(each is not None for each in arguments)


def is_unstable(function: object, arguments: Sequence[object]) -> bool:
    """Whether a function reads the clock, draws at random without a seed, or tells one process from another."""
    if function is random.Random:
        return not is_seeding(function, arguments)
    return get_receiver(function) is get_receiver(random.random) or name_function(function) in _UNSTABLE
