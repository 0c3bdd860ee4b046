"""The options that many commands share."""

from tests.demands.table import NoDemand

ROWS = {
    **dict.fromkeys(
        ["* --json", "* --verbose", "* --junit", "* --sarif", "* --report", "* --out"],
        NoDemand("It chooses how the result is printed, or where it is saved."),
    ),
    **dict.fromkeys(["* --jobs", "* --ray"], NoDemand("It says where the work runs, which changes no result.")),
    **dict.fromkeys(
        ["* --time-limit", "* --memory-limit"],
        NoDemand("It limits kubeproof, and not the input. tests/attacks shows that reaching it is never a pass."),
    ),
    "* --list": NoDemand("It prints a list instead of checking anything."),
    "* --interactive": NoDemand("It opens a page, and gives no verdict."),
}
