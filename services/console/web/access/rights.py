"""Roles, and the rights that they give a caller. Each operation and page declares the right it needs. No I/O."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto
from types import MappingProxyType
from typing import Final, get_args

from shared.config.console import RoleName, TokenGrant
from shared.contracts.rights import Right


class OpenAccess(Enum):
    """Access levels for routes that need no right at a trust."""

    PUBLIC = auto()
    """No sign-in is required."""
    SIGNED_IN = auto()
    """Any signed-in user has access."""


ROLES: Final[Mapping[RoleName, frozenset[Right]]] = MappingProxyType(
    {
        "viewer": frozenset({Right.SEE, Right.REPORTS}),
        "learning manager": frozenset(
            {Right.SEE, Right.SETTINGS, Right.REVEAL, Right.PERSON, Right.MATCH, Right.DRAFT}
            | {Right.TRAINING, Right.NAMED_LISTS, Right.REPORTS, Right.EXEMPT, Right.TABLES, Right.TABLE_NAMES}
        ),
        "operator": frozenset(
            {Right.SEE, Right.SETTINGS, Right.REVEAL, Right.PERSON, Right.RESOLVE, Right.DISCARD, Right.MATCH}
            | {Right.RELEASE, Right.ERASE, Right.TRAINING, Right.NAMED_LISTS, Right.REPORTS}
            | {Right.TABLES, Right.TABLE_NAMES}
        ),
        "approver": frozenset({Right.SEE, Right.SETTINGS, Right.APPROVE, Right.APPLY, Right.REPORTS}),
        "auditor": frozenset({Right.SEE, Right.SETTINGS, Right.AUDIT, Right.REPORTS}),
        "help desk": frozenset({Right.TRAINING}),
        "manager": frozenset({Right.TRAINING, Right.NAMED_LISTS, Right.REPORTS}),
        "warehouse": frozenset({Right.TABLES}),
        "warehouse with names": frozenset({Right.TABLES, Right.TABLE_NAMES}),
    }
)

ALL_ROLES: Final[tuple[RoleName, ...]] = get_args(RoleName)

SHARED_TOKEN_RIGHTS: Final = frozenset(Right) - {Right.APPROVE, Right.INTERNAL}
"""The shared token's rights at the console. It identifies nobody, so it cannot be the second person who approves."""


@dataclass(frozen=True, slots=True)
class Identity:
    """What an identity provider said about a user at sign-in."""

    issuer: str
    groups: Sequence[str]
    """Only those that had a grant."""
    id_token: str = field(repr=False)


@dataclass(frozen=True, slots=True)
class Caller:
    """An authenticated user or API client."""

    who: str
    """The identifier recorded in the audit log."""
    name: str
    """The display name."""
    roles: Mapping[str, frozenset[RoleName]]
    """Roles by trust. Trusts that are not listed are hidden from the caller."""
    organisations: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """The organisations that the role ``manager`` is limited to, by trust."""
    identity: Identity | None = None
    """None for a token or a folder's user."""

    def rights(self, vpd: str) -> frozenset[Right]:
        """Return the caller's rights at a trust, or in part of it. A manager of no organisation has none."""
        is_manager = "manager" in self.roles.get(vpd, ()) and bool(self.organisations.get(vpd))
        return self._trust_wide_rights(vpd) | (ROLES["manager"] if is_manager else frozenset())

    def organisations_for(self, vpd: str, right: Right) -> tuple[str, ...] | None:
        """Return the organisations that a right is limited to; None if it covers the whole trust."""
        if right in self._trust_wide_rights(vpd):
            return None
        return self.organisations[vpd] if self.may(vpd, right) else ()

    def _trust_wide_rights(self, vpd: str) -> frozenset[Right]:
        return frozenset(right for role in self.roles.get(vpd, ()) if role != "manager" for right in ROLES[role])

    def may(self, vpd: str, right: Right) -> bool:
        """Whether the caller has this right at this trust."""
        return right in self.rights(vpd)

    def sees_people(self, vpd: str, right: Right) -> bool:
        """Whether what this right opens may have rows about single people, or only counts."""
        if right in (Right.TRAINING, Right.NAMED_LISTS, Right.TABLES, Right.TABLE_NAMES):
            return True
        # A manager who is also a viewer has the whole trust's counts, but not its people.
        has_same_scope = self.organisations_for(vpd, Right.NAMED_LISTS) == self.organisations_for(vpd, right)
        return has_same_scope and self.may(vpd, Right.NAMED_LISTS)

    @property
    def trusts(self) -> list[str]:
        """The trusts in which the user has a role."""
        return sorted(vpd for vpd, roles in self.roles.items() if roles)


def create_caller(who: str, name: str, grants: Sequence[TokenGrant], every_trust: Iterable[str]) -> Caller:
    """Return the caller who holds these grants."""
    organisations: dict[str, tuple[str, ...]] = {}
    for grant in grants:
        if grant.organisations:
            organisations[grant.trust] = tuple(sorted({*organisations.get(grant.trust, ()), *grant.organisations}))
    roles = resolve_grants([(grant.trust, grant.roles) for grant in grants], every_trust)
    return Caller(who, name, roles, organisations)


def grants_right(grants: Sequence[TokenGrant], vpd: str, right: Right) -> bool:
    """Whether grants give a right in a whole trust, served or not. Only ``*`` covers the empty VPD."""
    return create_caller("", "", grants, [vpd]).organisations_for(vpd, right) is None


def resolve_grants(
    grants: Iterable[tuple[str, Iterable[RoleName]]], every_trust: Iterable[str]
) -> dict[str, frozenset[RoleName]]:
    """Return roles by trust. ``*`` means every trust served; grants for other trusts are ignored."""
    served = list(every_trust)
    roles_by_trust: dict[str, set[RoleName]] = {}
    for trust, roles in grants:
        for vpd in served if trust == "*" else [trust]:
            if vpd in served:
                roles_by_trust.setdefault(vpd, set()).update(roles)
    return {vpd: frozenset(roles) for vpd, roles in roles_by_trust.items()}
