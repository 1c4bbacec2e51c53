"""Makes the mutants of a Python module with mutmut. Each changes one decision, or removes one refusal."""

from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import libcst as cst
from libcst.metadata import CodeRange, MetadataWrapper, PositionProvider
from mutmut.mutation import mutators
from mutmut.mutation.file_mutation import MutationVisitor
from mutmut.mutation.pragma_handling import get_ignored_lines

from python_sources import Probe


class Mutant(NamedTuple):
    path: Path
    kind: str
    replaced: CodeRange
    replacement: str
    probe: Probe
    truths: tuple[bool, ...]
    """Only a test in which the probe has one of these values can notice the mutant."""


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
        place = positions[original]
        if kind == "raise":
            yield Mutant(path, kind, place, text, Probe(path, place, is_statement=True), (True,))
        elif kind == "and-or":
            yield Mutant(path, kind, place, f"({text})", Probe(path, positions[original.left]), (True, False))
        else:
            is_forced_false = isinstance(mutated.operator, cst.And)
            yield Mutant(path, kind, place, f"({text})", Probe(path, place), (is_forced_false,))
