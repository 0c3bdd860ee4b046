"""The options of `kubeproof conform`."""

from kubeproof.conformance.commands.operator.options import CampaignOptions
from kubeproof.conformance.commands.options import Positive
from kubeproof.conformance.run.results.result import InvalidInput


class ComponentOptions(CampaignOptions):
    """A controller manager or a scheduler, and its plans. Without any, all that ship are surveyed, and the corpus runs."""

    plans: list[str] = []
    command: str | list[str] = []
    no_flags: bool = False
    forbid: list[str] = []
    custom_controllers: list[str] = []
    scripts: bool = False
    generate: Positive | None = None
    seed: int | None = None
    baseline: str | None = None
    families: list[str] = []
    accepted: str | None = None
    update_accepted: bool = False

    kind = "conform"
    patterns = ("plans",)

    def require_valid(self, component: str, *, has_cases: bool) -> None:
        """Raise InvalidInput unless the plans are either given or generated, and each option has something to apply to."""
        if self.generate and (self.plans or self.scripts):
            raise InvalidInput("--generate", None, "expected either plans or --generate, not both: it makes its own plans")
        if self.generate:
            return
        if self.seed is not None:
            raise InvalidInput(component, None, "--seed needs --generate")
        if self.baseline is not None and not has_cases:
            raise InvalidInput(component, None, "--baseline needs --generate, or a run of the corpus")
        if self.families and not (has_cases and self.plans):
            raise InvalidInput(component, None, "--family needs --generate, or `corpus` in place of a plan")
        if has_cases and (self.only or self.replay or self.no_flags):
            raise InvalidInput(component, None, "--only, --replay and --no-flags are for plans, and not for the corpus")
