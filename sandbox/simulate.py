"""Generates ESR files for any number of fictional trusts, reproducibly from a seed."""

from datetime import date, timedelta
from pathlib import Path
from typing import Final

from sandbox.catalogue import CATALOGUE
from sandbox.esr.system import SandboxEsr
from shared.errors import ConfigurationError

_FIRST_VPD: Final = 901
_MAX_TRUSTS: Final = 99


def simulate(folder: Path, *, trusts: int, people: int, days: int, seed: int, start: date) -> list[str]:
    """Write one full file and ``days`` changes files for each trust, and return the VPDs: 901, 902, ...

    The files go to ``folder/<vpd>/from-esr`` and the state to ``folder/<vpd>/sandbox-esr.sqlite``. The full file's
    window ends at 00:00 on ``start``. Idempotent. Raises ConfigurationError for more trusts than there are VPDs, or if
    the state was created with another seed.
    """
    if not 0 <= trusts <= _MAX_TRUSTS:
        raise ConfigurationError(f"The number of trusts must be between 0 and {_MAX_TRUSTS}, not {trusts}.")
    vpds = [str(_FIRST_VPD + index) for index in range(trusts)]
    for vpd in vpds:
        esr = SandboxEsr(folder / vpd / "sandbox-esr.sqlite", vpd, seed=seed)
        inbox = folder / vpd / "from-esr"
        esr.populate(people, start)
        esr.write_full(inbox, start)
        for day in range(1, days + 1):
            esr.write_changes(inbox, start + timedelta(days=day))
    return vpds


def default_mappings() -> list[dict[str, str]]:
    """Return the certification-to-competence mappings in the form that ``bridge.yaml`` uses."""
    return [{"competence": name, "certification": idnumber} for idnumber, name in CATALOGUE]
