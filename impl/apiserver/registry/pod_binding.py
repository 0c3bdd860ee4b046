"""Binding: the node that a scheduler has chosen for a pod."""

from kubeproof.impl.apiserver.strategy import Kind, Strategy


class BindingStrategy(Strategy):
    """Bindings are not stored."""

    actions = ("",)


BINDING = Kind("", "v1", "Binding", "bindings", BindingStrategy())
