"""Rolls organisations up into the divisions at one level of the tree."""

from collections.abc import Collection
from typing import NamedTuple

from services.competency.compliance.organisations import OrganisationTree
from services.competency.compliance.reporting.scope import ComplianceScope


class DivisionLevel(NamedTuple):
    """One level of the tree: the organisations whose children are its rows."""

    tree: OrganisationTree
    parents: Collection[str]

    def find_row(self, organisation_id: str) -> str:
        """Return the row that an organisation counts in: its highest ancestor beneath the parents.

        People who are placed in a parent itself get a row of their own.
        """
        path = self.tree.ancestors(organisation_id)
        return next((key for key in reversed(path) if key not in self.parents), organisation_id)


def find_level(tree: OrganisationTree, scope: ComplianceScope) -> DivisionLevel:
    """Return the level beneath the chosen organisation, else a manager's organisations, else the trust's divisions."""
    if scope.organisation:
        return DivisionLevel(tree, set(tree.ancestors(scope.organisation)))
    if scope.within is None:
        return DivisionLevel(tree, _find_trunk(tree))
    tops = [key for key in set(scope.within) if not any(above in scope.within for above in tree.ancestors(key)[1:])]
    skipped = 0 if len(tops) == 1 else 1
    return DivisionLevel(tree, {above for key in tops for above in tree.ancestors(key)[skipped:]})


def _find_trunk(tree: OrganisationTree) -> set[str]:
    """Return the organisations that stand for the whole trust, which would make a report of one row.

    A root without children, such as a ward whose parent ESR has not sent, does not make the trust a division.
    """
    trunk: set[str] = set()
    level = tuple(key for key in tree.roots if tree.children(key))
    while len(level) == 1 and tree.children(level[0]):
        trunk.add(level[0])
        level = tree.children(level[0])
    return trunk
