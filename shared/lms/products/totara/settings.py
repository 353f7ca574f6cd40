"""Totara's settings under ``lms`` in ``bridge.yaml``."""

from pathlib import Path
from typing import Literal

from pydantic import Field

from shared.common.config_types.connections import Connection
from shared.lms.settings import Section, SiteSettings


class GraphqlSettings(Section):
    """Totara's external GraphQL API (17 and later): an OAuth2 client bound to a service account."""

    client_id: str = ""
    client_secret_file: Path | None = None
    batch: int = Field(default=20, ge=1, le=50)
    """Mutations in one request, each a document of its own: one document of many mutations can be applied in half."""


class HrImportSettings(Section):
    """Totara's HR Import by CSV files."""

    connection: Connection = Connection()
    """Delivers to the site's folder ``.../csv/ready`` and collects its log report.

    If unset, the trust's local folders ``hr-import/ready`` and ``hr-import/reports`` are used, and you transfer the
    files.
    """
    totara_version: Literal[12, 13, 17] = 17
    """Version 13 renamed the column of a manager's job assignment."""
    date_format: Literal["d/m/Y", "Y-m-d", "m/d/Y"] = "d/m/Y"
    """The site's ``csvdateformat``."""
    delimiter: Literal[",", ";", "|", ":", "\t"] = ","
    encoding: Literal["UTF-8", "ISO-8859-1"] = "UTF-8"
    delete_mode: Literal["suspend", "keep"] = "suspend"
    """The site's setting for deletions. ``suspend``: column ``deleted`` suspends; ``keep``: column ``suspended``."""
    columns: tuple[str, ...] = ()
    """Further columns that the site's source has enabled; they are sent empty, as a missing one refuses the file."""
    organisation_framework: str = ""
    """Idnumber of the organisation framework. If empty, no ``org.csv`` is sent."""
    position_framework: str = ""
    """Idnumber of the position framework. If empty, no ``pos.csv`` is sent."""
    log: str = ""
    """Name of the HR Import log report (CSV), ``*`` allowed. If empty, no report is expected."""


class CompletionUploadSettings(Section):
    """Totara's completion upload, which uses manually submitted CSV files."""

    connection: Connection = Connection()
    """Delivers to the folder that files are uploaded from.

    If unset, the trust's local folder ``completion-upload/ready`` is used.
    """
    rows: int = Field(default=500, ge=1, le=10_000)
    """Rows per file. A failure in Totara's import task affects a whole file."""
    date_format: Literal["Y-m-d", "Y/m/d", "d/m/Y", "d-m-Y", "d.m.Y", "m/d/Y"] = "Y-m-d"
    """As chosen on the form."""
    delimiter: Literal[",", ";", "|", ":", "\t"] = ","
    encoding: Literal["UTF-8", "ISO-8859-1"] = "UTF-8"


class PluginSettings(Section):
    """ESR Bridge's plugin in Totara."""

    every_minutes: int = Field(default=60, ge=1)
    """How often to poll the plugin for changes to people's certifications."""


class TotaraSiteSettings(SiteSettings):
    """The settings that Totara's writers and reader receive."""

    graphql: GraphqlSettings = GraphqlSettings()
    hr_import: HrImportSettings = HrImportSettings()
    completion_upload: CompletionUploadSettings = CompletionUploadSettings()
    plugin: PluginSettings = PluginSettings()

    @property
    def plugin_secret(self) -> Path | None:
        """The secret file for calls to the plugin: the API client's secret, or else a web service token."""
        return self.graphql.client_secret_file if self.graphql.client_id else self.token_file
