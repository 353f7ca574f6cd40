"""The ``agreements`` section of a trust in ``bridge.yaml``: the other trusts with which it shares people."""

from typing import Annotated, Final, Literal, Self

from pydantic import BaseModel, ConfigDict, StringConstraints, model_validator

Vpd = Annotated[str, StringConstraints(pattern=r"^[0-9]{3,4}$")]
"""An employer's Virtual Private Database number: three digits in Generic Outbound files, up to four elsewhere."""

Purpose = Literal["shared-site", "placements", "merger"]

Role = Literal["", "employer", "host", "old", "new"]

_ROLES: Final[dict[Purpose, tuple[Role, Role]]] = {
    "shared-site": ("", ""),
    "placements": ("employer", "host"),
    "merger": ("old", "new"),
}


class Agreement(BaseModel):
    """One trust's half of an agreement. It has no effect until the other trust's settings hold the other half."""

    model_config = ConfigDict(extra="forbid", frozen=True, defer_build=True)

    trust: Vpd
    """The other trust's VPD. Its settings must name this trust too."""
    purpose: Purpose
    """Why the trusts share people."""
    role: Role = ""
    """This trust's own part: ``employer`` or ``host`` for placements, and ``old`` or ``new`` for a merger."""

    @model_validator(mode="after")
    def _check_role(self) -> Self:
        first, second = _ROLES[self.purpose]
        if self.role not in (first, second):
            needed = f"needs 'role: {first}' or 'role: {second}'" if first else "has no 'role'"
            raise ValueError(f"an agreement with 'purpose: {self.purpose}' {needed}")
        return self

    def build_counterpart(self, own_vpd: str) -> "Agreement":
        """Return the half that the other trust must have."""
        first, second = _ROLES[self.purpose]
        return Agreement(trust=own_vpd, purpose=self.purpose, role=second if self.role == first else first)
