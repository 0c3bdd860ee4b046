"""LLVM implementations of the low-level operations on the hash table of visited states.

Several threads share that table without a lock (seen.py). That takes atomic writes, and its speed comes from prefetching and
from comparing a whole cache line with vector instructions. Each function here generates that code for numba, and replaces the
Python function of the same name in primitives.py, which documents its meaning.
"""

from typing import Any

from llvmlite import ir
from numba import types
from numba.core import cgutils
from numba.extending import intrinsic

from kubeproof.conformance.explore.compiled.tables import LINE, SHORT_LINE

_WORD = ir.IntType(64)
_HALF = ir.IntType(32)
_BYTE = ir.IntType(8)


def _emit_address(context: Any, builder: ir.IRBuilder, signature: Any, arguments: Any) -> Any:
    """Emit the address of an element, given by the first two arguments: an array and an index."""
    contents = context.make_array(signature.args[0])(context, builder, arguments[0])
    element: Any = cgutils.get_item_pointer
    return element(context, builder, signature.args[0], contents, [arguments[1]], wraparound=False)


def _emit_element_address(builder: ir.IRBuilder, address: Any, kind: ir.Type, index: Any) -> Any:
    """Emit the address of an element of another type, counted from `address`."""
    return builder.gep(builder.bitcast(address, kind.as_pointer()), [index])


def _emit_vector_load(builder: ir.IRBuilder, address: Any, kind: ir.Type, offset: int, length: int) -> Any:
    """Emit the load of `length` elements at an offset in bytes."""
    pointer = builder.bitcast(
        _emit_element_address(builder, address, _BYTE, _WORD(offset)), ir.VectorType(kind, length).as_pointer()
    )
    return builder.load(pointer, align=8)


def _emit_comparison(builder: ir.IRBuilder, vector: Any, number: Any) -> Any:
    """Emit a vector of truth values that tells which elements equal `number`."""
    undefined: Any = ir.Constant(vector.type, ir.Undefined)
    first = builder.insert_element(undefined, number, _HALF(0))
    broadcast = builder.shuffle_vector(first, undefined, ir.Constant(ir.VectorType(_HALF, vector.type.count), None))
    return builder.icmp_unsigned("==", vector, broadcast)


def _emit_probe_result(builder: ir.IRBuilder, matches: Any, slots: Any) -> Any:
    """Emit a word with one bit for each matching slot, and from bit 16 on the number of occupied slots."""

    def emit_bit_mask(truth: Any) -> Any:
        bits = builder.zext(builder.bitcast(truth, ir.IntType(truth.type.count)), _WORD)
        return builder.and_(bits, _WORD((1 << min(truth.type.count, SHORT_LINE)) - 1))  # Further elements are not slots.

    taken = builder.ctpop(emit_bit_mask(builder.icmp_unsigned("!=", slots, ir.Constant(slots.type, None))))
    return builder.or_(emit_bit_mask(matches), builder.shl(taken, _WORD(16)))


@intrinsic
def compare_and_swap(_context: Any, array: Any, index: Any, expected: Any, new: Any) -> Any:
    def codegen(context: Any, builder: ir.IRBuilder, signature: Any, arguments: Any) -> Any:
        pointer = _emit_address(context, builder, signature, arguments)
        return builder.extract_value(builder.cmpxchg(pointer, arguments[2], arguments[3], "acq_rel", "monotonic"), 0)

    return types.uint64(array, index, expected, new), codegen


@intrinsic
def prefetch(_context: Any, array: Any, index: Any) -> Any:
    def codegen(context: Any, builder: ir.IRBuilder, signature: Any, arguments: Any) -> Any:
        pointer = _emit_address(context, builder, signature, arguments)
        address = _BYTE.as_pointer()
        kind = ir.FunctionType(ir.VoidType(), [address, _HALF, _HALF, _HALF])
        insert: Any = cgutils.get_or_insert_function
        function = insert(builder.module, kind, "llvm.prefetch.p0i8")
        builder.call(function, [builder.bitcast(pointer, address), _HALF(0), _HALF(3), _HALF(1)])
        return context.get_dummy_value()

    return types.void(array, index), codegen


@intrinsic
def look_at_line(_context: Any, words: Any, line: Any, word: Any) -> Any:
    def codegen(context: Any, builder: ir.IRBuilder, signature: Any, arguments: Any) -> Any:
        slots = _emit_vector_load(builder, _emit_address(context, builder, signature, arguments), _WORD, 0, LINE)
        return _emit_probe_result(builder, _emit_comparison(builder, slots, arguments[2]), slots)

    return types.uint64(words, line, word), codegen


@intrinsic
def look_at_short_line(_context: Any, lines: Any, line: Any, low: Any, high: Any) -> Any:
    def codegen(context: Any, builder: ir.IRBuilder, signature: Any, arguments: Any) -> Any:
        address = _emit_address(context, builder, signature, arguments)
        # A thread that adds one writes its high part last, and here that is read first. So if it is there, the low part is, too.
        highs = _emit_vector_load(builder, address, _BYTE, 4 * SHORT_LINE, 16)
        builder.fence("acquire")
        lows = _emit_vector_load(builder, address, _HALF, 0, 16)
        same = builder.and_(
            _emit_comparison(builder, lows, builder.trunc(arguments[2], _HALF)),
            _emit_comparison(builder, highs, builder.trunc(arguments[3], _BYTE)),
        )
        return _emit_probe_result(builder, same, highs)

    return types.uint64(lines, line, low, high), codegen


@intrinsic
def add_to_short_line(_context: Any, lines: Any, line: Any, taken: Any, low: Any, high: Any) -> Any:
    def codegen(context: Any, builder: ir.IRBuilder, signature: Any, arguments: Any) -> Any:
        address = _emit_address(context, builder, signature, arguments)
        (_, _, taken, low, high) = arguments
        count = builder.trunc(taken, _HALF)
        counter = _emit_element_address(builder, address, _HALF, _WORD(15))
        swapped = builder.cmpxchg(counter, count, builder.add(count, _HALF(1)), "acq_rel", "monotonic")
        is_ours = builder.extract_value(swapped, 1)
        with builder.if_then(is_ours):
            builder.store(builder.trunc(low, _HALF), _emit_element_address(builder, address, _HALF, taken))
            last = _emit_element_address(builder, address, _BYTE, builder.add(taken, _WORD(4 * SHORT_LINE)))
            builder.store_atomic(builder.trunc(high, _BYTE), last, "release", 1)
        return builder.zext(is_ours, _WORD)

    return types.uint64(lines, line, taken, low, high), codegen
