"""The oracle: Wing and Gong's search with Lowe's memory of configurations. It knows the model, and none of the reductions."""

from kubeproof.conformance.histories import NEVER, REJECTED, History, Model


def is_linearizable(model: Model, history: History) -> bool:
    """Try every operation that may come next, depth first."""
    returned = sum(1 << index for index, each in enumerate(history) if each.end != NEVER)
    seen = set()
    stack = [(0, model.initial)]
    while stack:
        done, state = stack.pop()
        if done & returned == returned:
            return True
        rest = [index for index in range(len(history)) if not done >> index & 1]
        first_end = min(history[index].end for index in rest)
        for index in rest:
            each = history[index]
            if each.call <= first_end:  # nothing that is left has returned before
                after = done | 1 << index, model.step(state, each.request, each.answer)
                if after[1] is not REJECTED and after not in seen:
                    seen.add(after)
                    stack.append(after)
    return False
