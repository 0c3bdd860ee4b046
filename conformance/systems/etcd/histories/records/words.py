"""Eight bytes of text at a time, for compiled code. Text has a margin of MARGIN bytes behind its end."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from llvmlite import ir
from numba import types
from numba.extending import intrinsic

from kubeproof.conformance.run.compiling import Compiler

MARGIN = 32

compiled: Any = Compiler(Path(__file__).parent)(_nrt=False)


@intrinsic
def _word(_: Any, text: Any, at: Any) -> Any:
    """The eight bytes from a position on. The first one is the lowest."""

    def generate(context: Any, builder: Any, signature: Any, arguments: Any) -> Any:
        array = context.make_array(signature.args[0])(context, builder, arguments[0])
        place = builder.gep(array.data, [arguments[1]])
        found = builder.load(builder.bitcast(place, ir.IntType(64).as_pointer()))
        found.align = 1
        return found

    return types.uint64(text, at), generate


@intrinsic
def _zero_bytes_below(_: Any, bits: Any) -> Any:
    """The number of bytes below the lowest set bit."""

    def generate(_: Any, builder: Any, __: Any, arguments: Any) -> Any:
        zeros = builder.cttz(arguments[0], ir.Constant(ir.IntType(1), 0))
        return builder.lshr(zeros, ir.Constant(ir.IntType(64), 3))

    return types.int64(bits), generate


word: Any = _word
zero_bytes_below: Any = _zero_bytes_below
