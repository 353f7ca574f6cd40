"""The permission tables. No I/O.

``ROLES`` lists each role's rights at a trust; ``API`` and ``PAGES`` list the right each route requires. A route in
neither is denied to everyone, and a page without an entry cannot be built.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto
from types import MappingProxyType
from typing import Final, get_args

from shared.config.console import RoleName, TokenGrant


class Right(Enum):
    """A permission that a user can have at a trust."""

    SEE = auto()
    """View nights, files and dead letters, with personal values masked."""
    SETTINGS = auto()
    """View a trust's settings. Secrets are never shown."""
    REVEAL = auto()
    """Reveal one personal value at a time, with an audited reason."""
    PERSON = auto()
    """View and export all data held about one person, or the values in a go-live plan, with an audited reason."""
    NAMES = auto()
    """See by name who is not compliant, with an audited reason."""
    TRAINING = auto()
    """Find people by name and see their training. It is audited, and no reason is asked."""
    NAMED_LISTS = auto()
    """List and download many people by name with their training. This is audited, without a reason."""
    REPORTS = auto()
    """View the figures on compliance and starters, without names."""
    RESOLVE = auto()
    """Edit, replay, assign, hold and annotate; resend, withdraw or abandon completions.

    Also decide whether two ESR records are the same person, start a resync or a reconciliation, and decide on
    differences in the LMS.
    """
    DISCARD = auto()
    """Discard a dead letter without replaying it, and undo that."""
    ERASE = auto()
    """Erase a person from every service. Deciding on held erasures needs it too."""
    MATCH = auto()
    """Match people to LMS accounts, undo a match, and make a go-live plan."""
    RELEASE = auto()
    """Approve or reject what is on hold, and apply or roll back a stage of a go-live plan."""
    DRAFT = auto()
    """Edit, check, preview and discard a draft of the mappings or requirements."""
    APPLY = auto()
    """Activate draft mappings or requirements, and roll back to the previous version."""
    APPROVE = auto()
    """Approve another user's proposal."""
    AUDIT = auto()
    """View the audit log."""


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
            {Right.SEE, Right.SETTINGS, Right.REVEAL, Right.PERSON, Right.NAMES, Right.MATCH, Right.DRAFT}
            | {Right.TRAINING, Right.NAMED_LISTS, Right.REPORTS}
        ),
        "operator": frozenset(
            {Right.SEE, Right.SETTINGS, Right.REVEAL, Right.PERSON, Right.RESOLVE, Right.DISCARD, Right.MATCH}
            | {Right.RELEASE, Right.ERASE, Right.TRAINING, Right.NAMED_LISTS, Right.REPORTS}
        ),
        "approver": frozenset({Right.SEE, Right.SETTINGS, Right.APPROVE, Right.APPLY, Right.REPORTS}),
        "auditor": frozenset({Right.SEE, Right.SETTINGS, Right.AUDIT, Right.REPORTS}),
        "help desk": frozenset({Right.TRAINING}),
        "manager": frozenset({Right.TRAINING, Right.NAMED_LISTS, Right.REPORTS}),
    }
)

ALL_ROLES: Final[tuple[RoleName, ...]] = get_args(RoleName)

BRIDGE_TOKEN_ROLES: Final[tuple[RoleName, ...]] = ("operator", "auditor")
"""Roles of the token shared by services and the CLI. It cannot approve, as it does not identify a user."""

_LETTERS: Final = "/v1/trusts/{vpd}/dead-letters"
_LETTER: Final = f"{_LETTERS}/{{letter}}"
_RUNS: Final = "/v1/trusts/{vpd}/dead-letter-runs"
_RUN: Final = f"{_RUNS}/{{number}}"

API: Final[Mapping[tuple[str, str], Right]] = MappingProxyType(
    {
        ("GET", _LETTERS): Right.SEE,
        ("GET", f"{_LETTERS}/groups"): Right.SEE,
        ("GET", f"{_LETTERS}/alarm"): Right.SEE,
        ("GET", f"{_LETTERS}/audit"): Right.AUDIT,
        ("POST", f"{_LETTERS}/assign"): Right.RESOLVE,
        ("POST", f"{_LETTERS}/hold"): Right.RESOLVE,
        ("POST", f"{_LETTERS}/note"): Right.RESOLVE,
        ("POST", f"{_LETTERS}/link"): Right.RESOLVE,
        ("GET", _LETTER): Right.SEE,
        ("GET", f"{_LETTER}/edits"): Right.SEE,
        ("POST", f"{_LETTER}/replay"): Right.RESOLVE,
        ("POST", f"{_LETTER}/edit"): Right.RESOLVE,
        ("POST", f"{_LETTER}/edit-and-replay"): Right.RESOLVE,
        ("POST", f"{_LETTER}/discard"): Right.DISCARD,
        ("POST", f"{_LETTER}/undo"): Right.DISCARD,
        ("GET", "/v1/trusts/{vpd}/audit"): Right.AUDIT,
        ("POST", "/v1/trusts/{vpd}/people/file"): Right.PERSON,
        ("POST", "/v1/trusts/{vpd}/erasure/preview"): Right.PERSON,
        ("POST", "/v1/trusts/{vpd}/erasure"): Right.ERASE,
        ("POST", "/v1/trusts/{vpd}/erasure/readmit"): Right.ERASE,
        ("GET", "/v1/trusts/{vpd}/erasure"): Right.PERSON,
        ("GET", "/v1/trusts/{vpd}/retention"): Right.PERSON,
        ("GET", "/v1/trusts/{vpd}/nights"): Right.SEE,
        ("POST", "/v1/trusts/{vpd}/nights/{step}/{day}"): Right.ERASE,  # the console's only step is retention
        ("POST", "/v1/trusts/{vpd}/notices/test"): Right.RESOLVE,
        ("POST", "/v1/notices/test"): Right.RESOLVE,  # not trust-specific, so it requires the shared token
        ("GET", "/v1/needs"): Right.SEE,  # not trust-specific, so it requires the shared token
        ("GET", "/v1/trusts/{vpd}/needs"): Right.SEE,
        ("POST", "/v1/trusts/{vpd}/needs/acknowledge"): Right.RESOLVE,
        ("POST", "/v1/trusts/{vpd}/needs/unacknowledge"): Right.RESOLVE,
        ("GET", "/v1/trusts/{vpd}/connections"): Right.RESOLVE,  # failed logins can lock an account
        ("GET", "/v1/trusts/{vpd}/retelling"): Right.SEE,
        ("POST", "/v1/trusts/{vpd}/retelling"): Right.RESOLVE,
        ("GET", "/v1/trusts/{vpd}/starters"): Right.SEE,
        ("GET", "/v1/trusts/{vpd}/starters/names"): Right.PERSON,  # TRAINING would give a manager the whole trust
        ("GET", _RUNS): Right.SEE,
        ("POST", _RUNS): Right.RESOLVE,
        ("GET", _RUN): Right.SEE,
        ("GET", f"{_RUN}/letters"): Right.SEE,
        ("POST", f"{_RUN}/approve"): Right.APPROVE,
        ("POST", f"{_RUN}/start"): Right.RESOLVE,
        ("POST", f"{_RUN}/pause"): Right.RESOLVE,
        ("POST", f"{_RUN}/resume"): Right.RESOLVE,
        ("POST", f"{_RUN}/stop"): Right.RESOLVE,
        ("POST", f"{_RUN}/undo"): Right.DISCARD,
    }
)
"""The permission required for each API route, keyed by method and path."""

PAGES: Final[Mapping[tuple[str, str], Right | OpenAccess]] = MappingProxyType(
    {
        ("GET", "/static/{path:path}"): OpenAccess.PUBLIC,
        ("GET", "/sign-in"): OpenAccess.PUBLIC,
        ("POST", "/sign-in"): OpenAccess.PUBLIC,
        ("GET", "/sign-in/start"): OpenAccess.PUBLIC,
        ("GET", "/sign-in/callback"): OpenAccess.PUBLIC,
        ("GET", "/signed-out"): OpenAccess.PUBLIC,
        ("GET", "/accessibility"): OpenAccess.PUBLIC,
        ("POST", "/sign-out"): OpenAccess.SIGNED_IN,
        ("GET", "/"): OpenAccess.SIGNED_IN,
        ("GET", "/switch"): OpenAccess.SIGNED_IN,
        ("GET", "/trusts/{vpd}/menu"): Right.SEE,
        ("GET", "/trusts/{vpd}/tonight"): Right.SEE,
        ("GET", "/trusts/{vpd}/acknowledge/{what}"): Right.RESOLVE,
        ("POST", "/trusts/{vpd}/acknowledge/{what}"): Right.RESOLVE,
        ("GET", "/trusts/{vpd}/files"): Right.SEE,
        ("GET", "/trusts/{vpd}/files/{name}"): Right.SEE,
        ("GET", "/trusts/{vpd}/dead-letters"): Right.SEE,
        ("POST", "/trusts/{vpd}/dead-letters"): Right.SEE,
        ("GET", "/trusts/{vpd}/dead-letters/{letter}"): Right.SEE,
        ("POST", "/trusts/{vpd}/dead-letters/{letter}/reveal"): Right.REVEAL,
        ("POST", "/trusts/{vpd}/dead-letters/{letter}/edit"): Right.RESOLVE,
        ("POST", "/trusts/{vpd}/dead-letters/{letter}/replay"): Right.RESOLVE,
        ("POST", "/trusts/{vpd}/dead-letters/{letter}/discard"): Right.DISCARD,
        ("POST", "/trusts/{vpd}/dead-letters/{letter}/undo"): Right.DISCARD,
        ("POST", "/trusts/{vpd}/dead-letters/{letter}/look-after"): Right.RESOLVE,
        ("GET", "/trusts/{vpd}/dead-letter-runs"): Right.SEE,
        ("POST", "/trusts/{vpd}/dead-letter-runs"): Right.RESOLVE,
        ("POST", "/trusts/{vpd}/dead-letter-runs/new"): Right.RESOLVE,
        ("GET", "/trusts/{vpd}/dead-letter-runs/{number}"): Right.SEE,
        ("POST", "/trusts/{vpd}/dead-letter-runs/{number}/approve"): Right.APPROVE,
        ("POST", "/trusts/{vpd}/dead-letter-runs/{number}/start"): Right.RESOLVE,
        ("POST", "/trusts/{vpd}/dead-letter-runs/{number}/pause"): Right.RESOLVE,
        ("POST", "/trusts/{vpd}/dead-letter-runs/{number}/resume"): Right.RESOLVE,
        ("POST", "/trusts/{vpd}/dead-letter-runs/{number}/stop"): Right.RESOLVE,
        ("POST", "/trusts/{vpd}/dead-letter-runs/{number}/undo"): Right.DISCARD,
        ("GET", "/trusts/{vpd}/audit"): Right.AUDIT,
        ("POST", "/trusts/{vpd}/audit"): Right.AUDIT,
        ("GET", "/trusts/{vpd}/audit/download"): Right.AUDIT,
        ("GET", "/trusts/{vpd}/compliance"): Right.REPORTS,
        ("GET", "/trusts/{vpd}/compliance/download"): Right.REPORTS,
        ("GET", "/trusts/{vpd}/compliance/people"): Right.REPORTS,
        ("POST", "/trusts/{vpd}/compliance/people"): Right.NAMES,
        ("GET", "/trusts/{vpd}/compliance/people/download"): Right.NAMED_LISTS,
        ("GET", "/trusts/{vpd}/compliance/matrix"): Right.REPORTS,
        ("GET", "/trusts/{vpd}/compliance/matrix/download"): Right.REPORTS,
        ("GET", "/trusts/{vpd}/compliance/people-matrix"): Right.NAMED_LISTS,
        ("GET", "/trusts/{vpd}/compliance/people-matrix/download"): Right.NAMED_LISTS,
        ("GET", "/trusts/{vpd}/people"): Right.TRAINING,
        ("POST", "/trusts/{vpd}/people"): Right.TRAINING,
        ("GET", "/trusts/{vpd}/people/{person}"): Right.TRAINING,
        ("GET", "/trusts/{vpd}/people/{person}/record"): Right.TRAINING,
        ("GET", "/trusts/{vpd}/person"): Right.PERSON,
        ("POST", "/trusts/{vpd}/person"): Right.PERSON,
        ("POST", "/trusts/{vpd}/person/file"): Right.PERSON,
        ("GET", "/trusts/{vpd}/settings"): Right.SETTINGS,
        ("GET", "/trusts/{vpd}/mappings"): Right.SEE,
        ("GET", "/trusts/{vpd}/mappings/draft"): Right.SEE,
        ("POST", "/trusts/{vpd}/mappings/draft"): Right.DRAFT,
        ("GET", "/trusts/{vpd}/mappings/draft/lines/{line}"): Right.DRAFT,
        ("POST", "/trusts/{vpd}/mappings/draft/lines/{line}"): Right.DRAFT,
        ("POST", "/trusts/{vpd}/mappings/draft/lines/{line}/remove"): Right.DRAFT,
        ("GET", "/trusts/{vpd}/mappings/proposal"): Right.DRAFT,
        ("POST", "/trusts/{vpd}/mappings/proposal"): Right.DRAFT,
        ("GET", "/trusts/{vpd}/mappings/spreadsheet"): Right.DRAFT,
        ("POST", "/trusts/{vpd}/mappings/spreadsheet"): Right.DRAFT,
        ("GET", "/trusts/{vpd}/mappings/spreadsheet/download"): Right.DRAFT,
        ("GET", "/trusts/{vpd}/mappings/yaml"): Right.DRAFT,
        ("POST", "/trusts/{vpd}/mappings/yaml"): Right.DRAFT,
        ("GET", "/trusts/{vpd}/mappings/download"): Right.SEE,
        ("GET", "/trusts/{vpd}/mappings/preview"): Right.SEE,
        ("GET", "/trusts/{vpd}/mappings/versions/{version}"): Right.SEE,
        ("POST", "/trusts/{vpd}/mappings/apply"): Right.APPLY,
        ("POST", "/trusts/{vpd}/mappings/discard"): Right.DRAFT,
        ("POST", "/trusts/{vpd}/mappings/undo"): Right.APPLY,
        ("GET", "/trusts/{vpd}/requirements"): Right.SEE,
        ("GET", "/trusts/{vpd}/requirements/draft"): Right.SEE,
        ("POST", "/trusts/{vpd}/requirements/draft"): Right.DRAFT,
        ("GET", "/trusts/{vpd}/requirements/draft/rules/{number}"): Right.DRAFT,
        ("POST", "/trusts/{vpd}/requirements/draft/rules/{number}"): Right.DRAFT,
        ("GET", "/trusts/{vpd}/requirements/draft/levels/{number}"): Right.DRAFT,
        ("POST", "/trusts/{vpd}/requirements/draft/levels/{number}"): Right.DRAFT,
        ("GET", "/trusts/{vpd}/requirements/preview"): Right.SEE,
        ("GET", "/trusts/{vpd}/requirements/versions/{version}"): Right.SEE,
        ("POST", "/trusts/{vpd}/requirements/versions/{version}"): Right.DRAFT,
        ("POST", "/trusts/{vpd}/requirements/apply"): Right.APPLY,
        ("POST", "/trusts/{vpd}/requirements/discard"): Right.DRAFT,
        ("POST", "/trusts/{vpd}/requirements/undo"): Right.APPLY,
        ("GET", "/trusts/{vpd}/starters"): Right.REPORTS,
        ("GET", "/trusts/{vpd}/starters/download"): Right.REPORTS,
        ("GET", "/trusts/{vpd}/guards"): Right.SEE,
        ("POST", "/trusts/{vpd}/guards/holds/{hold}"): Right.RELEASE,
        ("GET", "/trusts/{vpd}/guards/upcoming/{day}"): Right.SEE,
        ("POST", "/trusts/{vpd}/guards/upcoming/{day}"): Right.RELEASE,
        ("POST", "/trusts/{vpd}/guards/files/{name}"): Right.RELEASE,
        ("POST", "/trusts/{vpd}/files/{name}"): Right.RELEASE,
        ("GET", "/trusts/{vpd}/full-file"): Right.SEE,
        ("POST", "/trusts/{vpd}/full-file"): Right.RESOLVE,
        ("GET", "/trusts/{vpd}/hand-in"): Right.RESOLVE,
        ("POST", "/trusts/{vpd}/hand-in"): Right.RESOLVE,
        ("GET", "/trusts/{vpd}/lms"): Right.SEE,
        ("POST", "/trusts/{vpd}/lms"): Right.RESOLVE,
        ("GET", "/trusts/{vpd}/reconciliation"): Right.SEE,
        ("POST", "/trusts/{vpd}/reconciliation"): Right.SEE,
        ("POST", "/trusts/{vpd}/reconciliation/run"): Right.RESOLVE,
        ("POST", "/trusts/{vpd}/reconciliation/repairs"): Right.RELEASE,
        ("POST", "/trusts/{vpd}/reconciliation/differences"): Right.RESOLVE,
        ("GET", "/trusts/{vpd}/plan"): Right.SEE,
        ("POST", "/trusts/{vpd}/plan/make"): Right.MATCH,
        ("POST", "/trusts/{vpd}/plan/apply"): Right.RELEASE,
        ("POST", "/trusts/{vpd}/plan/rollback"): Right.RELEASE,
        ("GET", "/trusts/{vpd}/plan/download"): Right.SEE,
        ("POST", "/trusts/{vpd}/plan/download"): Right.PERSON,
        ("GET", "/trusts/{vpd}/retelling"): Right.SEE,
        ("POST", "/trusts/{vpd}/retelling"): Right.RESOLVE,
        ("GET", "/trusts/{vpd}/matches"): Right.SEE,
        ("POST", "/trusts/{vpd}/matches"): Right.SEE,
        ("POST", "/trusts/{vpd}/matches/decide"): Right.MATCH,
        ("GET", "/trusts/{vpd}/matches/spreadsheet"): Right.MATCH,
        ("POST", "/trusts/{vpd}/matches/spreadsheet"): Right.MATCH,
        ("GET", "/trusts/{vpd}/matches/spreadsheet/download"): Right.MATCH,
        ("POST", "/trusts/{vpd}/matches/spreadsheet/download"): Right.REVEAL,
        ("GET", "/trusts/{vpd}/matches/unmatched"): Right.SEE,
        ("POST", "/trusts/{vpd}/matches/unmatched"): Right.MATCH,
        ("GET", "/trusts/{vpd}/matches/{person}"): Right.SEE,
        ("POST", "/trusts/{vpd}/matches/{person}/reveal"): Right.REVEAL,
        ("POST", "/trusts/{vpd}/matches/{person}/decide"): Right.MATCH,
        ("GET", "/trusts/{vpd}/matches/{person}/undo"): Right.MATCH,
        ("POST", "/trusts/{vpd}/matches/{person}/undo"): Right.MATCH,
        ("GET", "/trusts/{vpd}/duplicates"): Right.RESOLVE,
        ("POST", "/trusts/{vpd}/duplicates"): Right.RESOLVE,
        ("POST", "/trusts/{vpd}/duplicates/pair"): Right.RESOLVE,
        ("POST", "/trusts/{vpd}/duplicates/reveal"): Right.RESOLVE,
        ("POST", "/trusts/{vpd}/duplicates/decide"): Right.RESOLVE,
        ("GET", "/trusts/{vpd}/completions"): Right.SEE,
        ("POST", "/trusts/{vpd}/completions"): Right.SEE,
        ("GET", "/trusts/{vpd}/completions/items"): Right.SEE,
        ("GET", "/trusts/{vpd}/completions/refused"): Right.SEE,
        ("GET", "/trusts/{vpd}/completions/unmatched"): Right.SEE,
        ("GET", "/trusts/{vpd}/completions/cases"): Right.SEE,
        ("POST", "/trusts/{vpd}/completions/cases"): Right.SEE,
        ("GET", "/trusts/{vpd}/completions/files"): Right.SEE,
        ("GET", "/trusts/{vpd}/completions/files/{name}"): Right.SEE,
        ("GET", "/trusts/{vpd}/completions/references/{reference}"): Right.SEE,
        ("POST", "/trusts/{vpd}/completions/decide"): Right.RESOLVE,
        ("POST", "/trusts/{vpd}/completions/write"): Right.RESOLVE,
    }
)
"""The permission required for each page, keyed by method and path."""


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
