"""The folder of a readiness report. It keeps settings and results, but no bridge that could go live."""

import shutil
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from pydantic import BaseModel, ConfigDict, Field

from esrbridge.folder import CONFIG, STATE
from esrbridge.folder_lock import lock_folder
from shared.common.atomic_files import write_atomically
from shared.config.compliance import ComplianceSettings
from shared.config.documents import Model, parse_yaml, write_yaml
from shared.config.frameworks import load_framework
from shared.config.loading import CANNOT_GO_LIVE, READINESS_SETTINGS
from shared.config.mappings import MappingSet, mappings_to_yaml
from shared.contracts.reporting.starters import ASSUMED_MINUTES
from shared.errors import ConfigurationError, DecisionError
from shared.formats.parsing.text import NotTextError, read_text

WORKBOOK: Final = "readiness.xlsx"
OWN_MAPPINGS: Final = "mappings.yaml"
SUGGESTED_MAPPINGS: Final = "suggested-mappings.yaml"
_COLUMNS: Final = "columns.yaml"

_FIRST_SETTINGS: Final = """\
# Settings of a readiness report. See docs/connecting/readiness.md.
assumed_minutes: 60  # for training whose duration is not given below
# compliance:
#   duration_minutes: {fire_safety: 45, resuscitation: 180}
"""
_SUGGESTED_HEADER: Final = f"# Each report writes this again. To change it, save a copy as {OWN_MAPPINGS}.\n"


class ReportSettings(BaseModel):
    """``readiness.yaml``, which only the user changes."""

    model_config = ConfigDict(extra="forbid")

    assumed_minutes: int = Field(default=ASSUMED_MINUTES, ge=0, le=6000)
    framework: str = ""
    compliance: ComplianceSettings = ComplianceSettings()


class _Columns(BaseModel):
    columns: dict[str, dict[str, str]] = {}


@dataclass(frozen=True, slots=True)
class ReportFolder:
    """Reads and writes the folder's files. Its methods raise ConfigurationError."""

    path: Path

    @property
    def is_report(self) -> bool:
        """Whether a report was started here, and no trust."""
        return (self.path / READINESS_SETTINGS).exists() and not (self.path / CONFIG).exists()

    def require_usable(self, inputs: Collection[Path]) -> None:
        """Refuse a folder that has anything but an earlier report, or the files for this one."""
        given = {file.resolve() for file in inputs}
        if (self.path / WORKBOOK).resolve() in given:
            raise ConfigurationError(f"the report would replace {self.path / WORKBOOK}. Give that file another name")
        if self.is_report or not self.path.exists():
            return
        for entry in sorted(self.path.iterdir()):
            if entry.resolve() not in given and entry.name != OWN_MAPPINGS and not entry.name.startswith("."):
                raise ConfigurationError(
                    f"{self.path} holds something else ({entry.name}). Choose a new or empty folder for the report"
                )

    @contextmanager
    def open_scratch(self) -> Iterator[Path]:
        """Lock the folder, and yield an empty one for the plan's bridge. It is deleted with its personal data."""
        if not self.is_report:
            write_atomically(self.path / READINESS_SETTINGS, _FIRST_SETTINGS.encode())
        scratch = self.path / STATE / "readiness"
        with lock_folder(self.path):
            if scratch.exists():  # a run was killed
                shutil.rmtree(scratch)
            scratch.mkdir()
            try:
                yield scratch
            finally:
                shutil.rmtree(scratch)

    def load_settings(self) -> ReportSettings:
        """Return the user's settings."""
        try:
            settings = self._load(READINESS_SETTINGS, ReportSettings, "settings") or ReportSettings()
        except ConfigurationError as error:
            if ": mode: " in error.sentence:
                raise ConfigurationError(f"remove 'mode' from {READINESS_SETTINGS}: {CANNOT_GO_LIVE}") from None
            raise
        content = load_framework([self.path / settings.framework]) if settings.framework else None
        settings.compliance = settings.compliance.model_copy(update={"loaded_framework": content})
        if message := settings.compliance.describe_unknown_subject():
            raise ConfigurationError(f"{self.path / READINESS_SETTINGS}: {message}")
        return settings

    def load_columns(self) -> dict[str, dict[str, str]]:
        """Return the columns that the user has named for each kind of spreadsheet."""
        return (self._load(_COLUMNS, _Columns, "columns") or _Columns()).columns

    def save_columns(self, columns: dict[str, dict[str, str]]) -> None:
        """Remember the columns that the user has named."""
        write_atomically(self.path / _COLUMNS, write_yaml({"columns": columns}).encode())

    def load_own_mappings(self) -> MappingSet | None:
        """Return the mappings that the user has put in place of the suggested ones, if any."""
        mappings = self._load(OWN_MAPPINGS, MappingSet, "mappings")
        if mappings and any(row.competence_id for row in mappings.mappings):
            raise ConfigurationError(
                f"{self.path / OWN_MAPPINGS}: a competence report has no IDs. Replace each 'competence_id' with "
                "'competence' and the name"
            )
        if mappings and (message := mappings.describe_unknown_subject(self.load_settings().compliance.base_framework)):
            raise ConfigurationError(f"{self.path / OWN_MAPPINGS}: {message}")
        return mappings

    def export_mappings(self) -> MappingSet | None:
        """Return the report's mappings, or None if this is not a report's folder."""
        if not self.is_report:
            return None
        mappings = self.load_own_mappings() or self._load(SUGGESTED_MAPPINGS, MappingSet, "mappings")
        if mappings is None:
            raise ConfigurationError(
                f"{self.path} has no mappings yet. Run 'esrbridge go-live readiness' to its end first"
            )
        return mappings

    def save_results(self, workbook: bytes, suggested: MappingSet) -> None:
        """Replace the results of the last report."""
        write_atomically(self.path / WORKBOOK, workbook)
        write_atomically(self.path / SUGGESTED_MAPPINGS, (_SUGGESTED_HEADER + mappings_to_yaml(suggested)).encode())

    def _load(self, name: str, model: type[Model], noun: str) -> Model | None:
        file = self.path / name
        if not file.exists() or not file.stat().st_size:  # a shell creates the file before an export fills it
            return None
        try:
            return parse_yaml(model, read_text(file), noun)
        except NotTextError:
            raise ConfigurationError(f"{file} is not a text file. Save it as UTF-8") from None
        except DecisionError as error:
            raise ConfigurationError(f"{file}: {error.sentence}") from None
