"""A pass of numba's compiler that takes every index of an array as unsigned.

Python counts a negative index from the end, so numba adds four instructions to each access with a signed one. No loop of this
folder has a negative index. numba has no option for that, such as Cython's `wraparound=False`.
"""

from typing import Any

from numba import types
from numba.core import ir
from numba.core.compiler import CompilerBase, DefaultPassBuilder
from numba.core.compiler_machinery import FunctionPass, register_pass
from numba.core.typed_passes import InlineOverloads


class Pipeline(CompilerBase):
    """numba's usual passes, and `UnsignedIndices` before the code is generated."""

    def define_pipelines(self) -> list[Any]:
        passes = DefaultPassBuilder.define_nopython_pipeline(self.state)  # type: ignore[no-untyped-call]
        passes.add_pass_after(UnsignedIndices, InlineOverloads)
        passes.finalize()
        return [passes]


@register_pass(mutates_CFG=False, analysis_only=False)  # type: ignore[no-untyped-call]
class UnsignedIndices(FunctionPass):
    """Changes the signature of each access to an array. numba converts the index to the type that it finds there."""

    _name = "unsigned_indices"

    def __init__(self) -> None:
        super().__init__()  # type: ignore[no-untyped-call]

    def run_pass(self, state: Any) -> bool:
        for operation, signature in list(state.calltypes.items()):
            if _is_access(operation) and isinstance(signature.args[0], types.Array):
                array, index, *value = signature.args
                del state.calltypes[operation]  # numba refuses to overwrite an entry.
                state.calltypes[operation] = signature.replace(args=(array, _drop_sign(index), *value))
        return True


def _is_access(operation: Any) -> bool:
    return isinstance(operation, ir.SetItem) or (isinstance(operation, ir.Expr) and operation.op == "getitem")


def _drop_sign(index: Any) -> Any:
    """Return the type of an index, with unsigned integers in it. Slices stay as they are."""
    if isinstance(index, types.BaseTuple):
        return types.Tuple([*map(_drop_sign, index.types)])  # type: ignore[attr-defined, no-untyped-call]
    return types.uintp if isinstance(index, types.Integer) else index
