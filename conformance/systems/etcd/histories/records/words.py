"""Two LLVM intrinsics with which the compiled JSON parser processes eight bytes of text at a time.

`load_word` is an unaligned 64-bit load from an array of bytes, and `count_trailing_zero_bytes` finds the first marked byte in
such a word. Loads may reach past the end of the text, so every buffer needs MARGIN extra bytes. This module also has the
decorators of the folder.
"""

from pathlib import Path
from typing import Any

from llvmlite import ir
from numba import types
from numba.extending import intrinsic

from kubeproof.conformance.run.disk.compiling import Compiler

MARGIN = 32

_compiler = Compiler(Path(__file__).parent)
compiled: Any = _compiler(_nrt=False, no_cfunc_wrapper=True)
subroutine: Any = _compiler(_nrt=False, no_cfunc_wrapper=True, no_cpython_wrapper=True)
"""Only compiled code may call such a function. It lacks the wrapper for Python, which takes long to compile."""


@intrinsic
def _load_word(_: Any, text: Any, at: Any) -> Any:
    """Load the eight bytes from an offset on. The first one is the least significant."""

    def generate(context: Any, builder: Any, signature: Any, arguments: Any) -> Any:
        array = context.make_array(signature.args[0])(context, builder, arguments[0])
        address = builder.gep(array.data, [arguments[1]])
        loaded = builder.load(builder.bitcast(address, ir.IntType(64).as_pointer()))
        loaded.align = 1
        return loaded

    return types.uint64(text, at), generate


@intrinsic
def _count_trailing_zero_bytes(_: Any, bits: Any) -> Any:
    """Count the bytes below the lowest set bit."""

    def generate(_: Any, builder: Any, __: Any, arguments: Any) -> Any:
        zeros = builder.cttz(arguments[0], ir.Constant(ir.IntType(1), 0))
        return builder.lshr(zeros, ir.Constant(ir.IntType(64), 3))

    return types.int64(bits), generate


load_word: Any = _load_word
count_trailing_zero_bytes: Any = _count_trailing_zero_bytes
