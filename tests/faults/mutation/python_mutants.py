"""Makes the mutants of a Python module with mutmut. Each changes one decision, or removes one refusal."""

import gc
import types
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import libcst as cst
from libcst.metadata import CodeRange, MetadataWrapper, PositionProvider
from mutmut.mutation import mutators
from mutmut.mutation.file_mutation import MutationVisitor
from mutmut.mutation.pragma_handling import get_ignored_lines


class Mutant(NamedTuple):
    path: Path
    kind: str
    replaced: CodeRange
    replacement: str
    lines: range
    """Only a test that runs one of these lines can notice the mutant."""

    def install(self) -> None:
        """Gives the loaded module's functions their mutated code, for the rest of this process."""
        lines = self.path.read_text(encoding="utf-8").splitlines(keepends=True)
        start, end = self.replaced.start, self.replaced.end
        text = lines[start.line - 1][: start.column] + self.replacement + lines[end.line - 1][end.column :]
        lines[start.line - 1 : end.line] = [text]
        module = compile("".join(lines), self.path, "exec")
        mutated = {(code.co_qualname, code.co_firstlineno): code for code in _nested_code(module)}
        for function in gc.get_objects():
            if type(function) is types.FunctionType and function.__code__.co_filename == str(self.path):
                code = function.__code__
                function.__code__ = mutated.get((code.co_qualname, code.co_firstlineno), code)


def _nested_code(code: types.CodeType) -> Iterator[types.CodeType]:
    """Yields the named functions and methods. The code of each contains that of its lambdas and inner functions."""
    for constant in code.co_consts:
        if isinstance(constant, types.CodeType) and "<" not in constant.co_qualname:
            yield constant
            yield from _nested_code(constant)


def _skip_branch(node: cst.If) -> Iterator[cst.If]:
    condition = node.test.with_changes(lpar=[cst.LeftParen()], rpar=[cst.RightParen()])
    yield node.with_changes(test=cst.BooleanOperation(condition, cst.And(), cst.Name("False")))


def _remove_raise(_: cst.Raise) -> Iterator[cst.Pass]:
    yield cst.Pass()


_OPERATORS = [
    (cst.If, _skip_branch),
    (cst.Raise, _remove_raise),
    (cst.IfExp, mutators.operator_if_exp),
    (cst.BooleanOperation, mutators.operator_swap_op),
]
_KINDS = {cst.If: "branch", cst.Raise: "raise", cst.IfExp: "choice", cst.BooleanOperation: "and-or"}


class _Visitor(MutationVisitor):
    def _skip_node_and_children(self, node: cst.CSTNode) -> bool:
        """mutmut's own runner cannot replace a property or a context manager, but `install` can."""
        return not isinstance(node, cst.FunctionDef) and super()._skip_node_and_children(node)


def mutants_of(path: Path) -> Iterator[Mutant]:
    source = path.read_text(encoding="utf-8")
    tree = MetadataWrapper(cst.parse_module(source))
    visitor = _Visitor(_OPERATORS, get_ignored_lines(str(path), source, tree, None))
    tree.visit(visitor)
    positions = tree.resolve(PositionProvider)
    skipped_bodies = set()
    for mutation in visitor.mutations:
        if not isinstance(mutation.contained_by_top_level_function, cst.FunctionDef):
            continue
        original, mutated = mutation.original_node, mutation.mutated_node
        kind = _KINDS[type(original)]
        reached = positions[original.body if kind == "branch" else original]
        lines = range(reached.start.line, reached.end.line + 1)
        if kind == "branch":
            skipped_bodies.add(lines)
        if kind == "raise" and lines in skipped_bodies:
            continue  # Skipping its branch has removed this refusal already.
        if kind in ("branch", "choice"):
            original, mutated = original.test, mutated.test
        text = tree.module.code_for_node(mutated)
        yield Mutant(path, kind, positions[original], text if kind == "raise" else f"({text})", lines)
