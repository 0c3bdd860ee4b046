"""The command line of the package."""

from pathlib import Path

import click

from benchmarks.electors import confirm, libraries, survey
from benchmarks.electors.recipes import RECIPES
from benchmarks.exiting import run_and_exit

FOLDER = click.argument("folder", type=click.Path(file_okay=False, resolve_path=True, path_type=Path))
VARIANTS = click.argument("variants", nargs=-1, type=click.Choice([*libraries.VARIANTS]), metavar="[VARIANT...]")


@click.group()
def main() -> None:
    """Test the leader election of real libraries. FOLDER, outside the checkout, keeps the built drivers."""


@main.command("build")
@FOLDER
@VARIANTS
def build_drivers(folder: Path, variants: tuple[str, ...]) -> None:
    """Build the drivers of these variants, or of all."""
    for library in libraries.LIBRARIES:
        if not variants or library.variants.keys() & set(variants):
            libraries.build(library, folder)


@main.command("survey")
@FOLDER
@VARIANTS
def run_survey(folder: Path, variants: tuple[str, ...]) -> None:
    """Run `kubeproof conform elector` on these variants, or on all."""
    survey.survey(variants or [*libraries.VARIANTS], folder)


@main.command("control")
@FOLDER
def run_control(folder: Path) -> None:
    """Run it on client-go ten times, five of them with four busy processes."""
    survey.repeat_control(folder)


@main.command("confirm")
@FOLDER
@click.argument("cases", nargs=-1, required=True, metavar="RECIPE:VARIANT,VARIANT...")
def run_recipes(folder: Path, cases: tuple[str, ...]) -> None:
    """Run recipes on the real kube-apiserver and etcd of the PATH."""
    pairs = []
    for case in cases:
        recipe, _, variants = case.partition(":")
        click.Choice([*RECIPES])(recipe)
        for variant in variants.split(","):
            pairs.append((recipe, click.Choice([*libraries.VARIANTS])(variant)))
    confirm.confirm(pairs, folder)


if __name__ == "__main__":
    run_and_exit(main)
