"""Imports all of kubeproof, for a process whose forks run commands or tests."""

import pkgutil

import tests.commands  # noqa: F401
from kubeproof import conformance, impl, models
from kubeproof.conformance.run.process.collector import throttle_collector


def list_modules(package):
    """Return the modules in a package, except the programs: some of these install a release."""
    return [module for module in pkgutil.iter_modules(package.__path__, f"{package.__name__}.") if "__main__" not in module.name]


def import_all(package):
    for module in list_modules(package):
        imported = __import__(module.name, fromlist=["__name__"])
        if module.ispkg:
            import_all(imported)


with throttle_collector():
    for package in (models, impl, conformance):
        import_all(package)
