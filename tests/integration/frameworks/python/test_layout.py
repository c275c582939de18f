"""The structure of the Python package."""

import ast
import unittest
from graphlib import TopologicalSorter
from importlib.util import resolve_name
from pathlib import Path

import assent

ROOT = Path(assent.__file__).parent
MODULES = {".".join(path.relative_to(ROOT.parent).with_suffix("").parts): path for path in ROOT.rglob("*.py")}
LAYERS = ["transport", "drivers", "block", "django", "sqlalchemy"]


def imports_of(module: str) -> set[str]:
    """It includes the imports in functions, and those for the type checker."""
    found = set()
    for node in ast.walk(ast.parse(MODULES[module].read_text())):
        if isinstance(node, ast.ImportFrom):
            base = resolve_name("." * node.level + (node.module or ""), module.rpartition(".")[0])
            found |= {base, *(f"{base}.{each.name}" for each in node.names)}
    return found & MODULES.keys()


class Layout(unittest.TestCase):
    def test_the_modules_have_no_import_cycle(self) -> None:
        self.assertIn("assent.drivers.xa", imports_of("assent.block.core"))
        TopologicalSorter({module: imports_of(module) for module in MODULES}).prepare()

    def test_no_folder_imports_a_later_one(self) -> None:
        for module in MODULES:
            if (folder := module.split(".")[1]) in LAYERS:
                later = set(LAYERS[LAYERS.index(folder) + 1:])
                self.assertEqual({each.split(".")[1] for each in imports_of(module)} & later, set(), module)

    def test_the_installed_package_has_every_module(self) -> None:
        source = Path(__file__).parents[4] / "clients/python/assent"
        self.assertEqual({path.relative_to(ROOT) for path in MODULES.values()},
                         {path.relative_to(source) for path in source.rglob("*.py")})
