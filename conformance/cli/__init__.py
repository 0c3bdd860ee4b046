"""The command line. docs/command-line.md specifies its commands, options, fields and exit codes."""

import sys

from kubeproof.conformance.run.platforms import UNSUPPORTED, is_supported

if is_supported():
    from kubeproof.conformance.cli.main import main
else:

    def main() -> None:
        """Name the supported systems, since the commands cannot even be imported on this one."""
        print(UNSUPPORTED, file=sys.stderr)
        sys.exit(3)


__all__ = ["main"]
