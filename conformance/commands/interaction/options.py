"""The options of `kubeproof interaction`."""

from kubeproof.conformance.commands.options import Options


class InteractionOptions(Options):
    """Test files of etcd-io/raft."""

    files: list[str]
    rewrite: bool = False

    kind = "interaction"
    patterns = ("files",)
