"""Finds the integration tests that differ from those of another commit, by comparing syntax trees.

A test has *changed* if its method differs or its class is new. It is *affected* if another member of
its class or of a base class differs, or a function or constant of their test files. Comments,
imports, marks and the docstrings of modules and classes do not count.
"""

import ast
import dataclasses
import pathlib
import unittest

from turns import changed_files, git

MARKS = {"quick", "soak_only", "large", "needs"}
Place = tuple[str, str, str]  # module, class and test method; the last two may be empty


def statements(parent: ast.Module | ast.ClassDef) -> list[ast.stmt]:
    """The body without its docstring and imports. Removes the marks from the tree."""
    for node in parent.body:
        if isinstance(node, (ast.ClassDef, ast.FunctionDef)):
            node.decorator_list = [each for each in node.decorator_list if ast.unparse(each).partition("(")[0] not in MARKS]
    body = parent.body[1:] if ast.get_docstring(parent) else parent.body
    return [node for node in body if not isinstance(node, (ast.Import, ast.ImportFrom))]


def definitions(module: str, text: str) -> set[tuple[Place, str]]:
    """The syntax tree of each statement of the module and of its classes, with its place."""
    found = set()
    for node in statements(ast.parse(text)):
        if isinstance(node, ast.ClassDef):
            found.add(((module, node.name, ""), str([ast.dump(part) for part in (*node.bases, *node.decorator_list)])))
            for member in statements(node):
                name = getattr(member, "name", "")
                found.add(((module, node.name, name if name.startswith("test") else ""), ast.dump(member)))
        else:
            found.add(((module, "", ""), ast.dump(node)))
    return found


def classes_of(test: unittest.TestCase) -> list[tuple[str, str]]:
    return [(kind.__module__, kind.__name__) for kind in type(test).__mro__]


@dataclasses.dataclass
class Edits:
    differing: set[Place] = dataclasses.field(default_factory=set)
    added: set[Place] = dataclasses.field(default_factory=set)

    def compare(self, module: str, old_text: str, new_text: str) -> None:
        old, new = definitions(module, old_text), definitions(module, new_text)
        self.differing |= {place for place, _ in old ^ new}
        self.added |= {place for place, _ in new} - {place for place, _ in old}

    def changes(self, test: unittest.TestCase) -> bool:
        classes = classes_of(test)
        return (*classes[0], "") in self.added or any((module, name, test._testMethodName) in self.differing for module, name in classes)

    def affects(self, test: unittest.TestCase) -> bool:
        return any({(module, name, ""), (module, "", "")} & self.differing for module, name in classes_of(test) if module.startswith("test_"))


def since(folder: pathlib.Path, base: str) -> Edits:
    """Compares the working tree with its merge base with `base`."""
    commit = git(folder, "merge-base", base, "HEAD").strip()
    existed = git(folder, "ls-tree", "-r", "--name-only", commit).splitlines()
    edits = Edits()
    for name in changed_files(folder, commit):
        path = folder / name
        if path.suffix == ".py":
            edits.compare(path.stem, git(folder, "show", f"{commit}:./{name}") if name in existed else "", path.read_text())
    return edits
