"""The ``accounts`` section of a trust in ``bridge.yaml``: how its people's LMS accounts are set up."""

from itertools import accumulate
from pathlib import Path
from typing import Literal, Self

from pydantic import BaseModel, ConfigDict, Field, field_validator, model_validator

from shared.lms.account_settings import FieldMapping, LinkSettings


class _Section(BaseModel):
    model_config = ConfigDict(extra="forbid", frozen=True, defer_build=True, populate_by_name=True)


class DirectorySettings(_Section):
    """The trust's LDAP directory, used to look up usernames by employee number."""

    url: str = ""
    """``ldaps://host`` or ``ldap://host``. The latter uses StartTLS unless the host is the local machine."""
    base: str = ""
    """The distinguished name under which people are searched."""
    bind: str = ""
    """The distinguished name to bind as; empty for an anonymous bind."""
    password_file: Path | None = None
    """A file containing the password for ``bind``."""
    ca_file: Path | None = None
    """CA certificates (PEM) for the directory. The default is the bridge's usual trust store."""
    search: str = "employeeNumber"
    """Attribute that holds the employee number."""
    attribute: str = "uid"
    """Attribute that holds the username, such as ``uid``, ``sAMAccountName`` or ``mail``."""
    filter: str | None = None
    """An additional LDAP filter. Entries disabled in Active Directory are always excluded."""
    timeout_seconds: float = Field(default=10.0, gt=0, le=60)
    """The timeout for one request to the directory."""

    @field_validator("filter")
    @classmethod
    def _check_single_expression(cls, text: str | None) -> str | None:
        """Require a single bracketed filter, since anything else would alter the search it is combined with."""
        if text := text and text.strip():
            depths = list(accumulate((character == "(") - (character == ")") for character in text))
            if depths[-1] != 0 or min(depths[:-1], default=0) < 1:
                raise ValueError("must be a single LDAP filter in brackets, such as (objectClass=person)")
        return text


Owner = Literal["auto", "bridge", "lms"]


class FieldOwners(_Section):
    """Who writes each part of an account. ``auto`` is the bridge, except on accounts of the trust's own HR import."""

    idnumber: Owner = "auto"
    """The owner of the idnumber. With a plugin, ``auto`` means ``lms``."""
    username: Owner = "auto"
    """The owner of the username. With ``auto``, an account that existed before the bridge keeps its username."""
    names: Owner = "auto"
    """The owner of the first, middle and last names."""
    email: Owner = "auto"
    """The owner of the e-mail address."""
    suspended: Owner = "auto"
    """The owner of suspension and reactivation."""
    jobs: Owner = "auto"
    """The owner of job assignments."""


class AccountPolicy(_Section):
    """How accounts are created, updated and suspended."""

    username: Literal["employee_number", "email", "person_id", "directory"] = "employee_number"
    """The source of the username. ``directory`` looks it up by employee number.

    Applicants have no employee number, so they fall back to the person ID.
    """
    auth: str = Field(default="manual", pattern=r"^[a-z][a-z0-9_]{0,19}$")
    """The LMS's authentication method for staff."""
    applicant_auth: str = Field(default="", pattern=r"^([a-z][a-z0-9_]{0,19})?$")
    """The authentication method for applicants, who are not yet in the trust's directory. Defaults to ``auth``."""
    fields: tuple[FieldMapping, ...] = ()
    """The LMS profile fields to fill."""
    jobs: bool = False
    """Whether to sync job assignments and managers from ESR. Organisations and positions need ``hierarchies``."""
    hierarchies: bool = False
    """Whether to sync organisations and positions from ESR."""
    suspend_on_termination: bool = True
    """Whether leavers' accounts are suspended."""
    suspend_after_days: int = Field(default=0, ge=0, le=3650)
    """Days that an account stays open after the last day of employment; with 0 it is suspended the day after."""
    merger_wait_days: int = Field(default=14, ge=0, le=365)
    """In the old trust of a merger, the days that a suspension waits for the new trust to claim the account."""
    reactivate_on_rehire: bool = True
    """Whether a suspended account is reactivated automatically on rehire; otherwise an operator does it."""
    max_suspensions_percent: float = Field(default=2.0, ge=0, le=100)
    """If a day's suspensions exceed this share of open accounts, they wait for an operator."""
    max_suspensions_always: int = Field(default=5, ge=0)
    """The lowest daily limit on suspensions, however few accounts there are."""
    link: LinkSettings = LinkSettings()
    """How people are matched to accounts that existed before the bridge."""
    owners: FieldOwners = FieldOwners()
    """Which system writes each part of an account."""
    directory: DirectorySettings = DirectorySettings()
    """The trust's LDAP directory."""

    @model_validator(mode="after")
    def _check_consistency(self) -> Self:
        looks_up = self.username == "directory" or self.link.by == "directory"
        if looks_up and not (self.directory.url and self.directory.base):
            raise ValueError("usernames from the directory need 'directory.url' and 'directory.base'")
        names = [field.to for field in self.fields]
        duplicates = sorted({name for name in names if names.count(name) > 1})
        if duplicates:
            raise ValueError(f"profile field {duplicates[0]} is mapped more than once")
        return self

    def resolve_paths(self, folder: Path) -> Self:
        """Return the policy with relative paths resolved against ``folder``."""
        current = self.directory
        directory = current.model_copy(
            update={
                "password_file": folder / current.password_file if current.password_file else None,
                "ca_file": folder / current.ca_file if current.ca_file else None,
            }
        )
        return self.model_copy(update={"directory": directory})
