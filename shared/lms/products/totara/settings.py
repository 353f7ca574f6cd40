"""Totara's settings under ``lms`` in ``bridge.yaml``."""

from pathlib import Path
from typing import Final, Literal

from pydantic import Field

from shared.common.config_types.connections import Connection
from shared.lms.settings import Section, SiteSettings

GRAPHQL_DRIVER: Final = "totara-graphql"


class GraphqlSettings(Section):
    """Settings for the external GraphQL API (Totara 17+), using an OAuth2 client bound to a service account."""

    client_id: str = ""
    """The ID of the API client."""
    client_secret_file: Path | None = None
    """A file containing the API client's secret."""
    batch: int = Field(default=20, ge=1, le=50)
    """Mutations per request. Each is a separate document, since a multi-mutation document can be partly applied."""


class HrImportSettings(Section):
    """Settings for Totara's CSV-based HR Import."""

    connection: Connection = Connection()
    """Delivers to the site's folder ``.../csv/ready`` and collects its log report.

    If unset, the trust's local folders ``hr-import/ready`` and ``hr-import/reports`` are used, and you transfer the
    files.
    """
    totara_version: Literal[12, 13, 17] = 17
    """The Totara version. The column for a manager's job assignment was renamed in version 13."""
    date_format: Literal["d/m/Y", "Y-m-d", "m/d/Y"] = "d/m/Y"
    """The site's ``csvdateformat``."""
    delimiter: Literal[",", ";", "|", ":", "\t"] = ","
    """The column delimiter, as configured for the source in Totara."""
    encoding: Literal["UTF-8", "ISO-8859-1"] = "UTF-8"
    """The file encoding, as configured for the source in Totara."""
    delete_mode: Literal["suspend", "keep"] = "suspend"
    """The site's deletion setting. ``suspend`` uses the ``deleted`` column to suspend; ``keep`` uses ``suspended``."""
    columns: tuple[str, ...] = ()
    """Extra columns enabled in the site's source. They are sent empty, because a missing column fails the file."""
    empty_fields_erase: tuple[Literal["user", "jobassignment"], ...] = ()
    """The elements whose source is set to erase existing data for empty fields. The others cannot clear a value."""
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
    """Must match the date format selected on the upload form."""
    delimiter: Literal[",", ";", "|", ":", "\t"] = ","
    """Must match the delimiter selected on the upload form."""
    encoding: Literal["UTF-8", "ISO-8859-1"] = "UTF-8"
    """Must match the encoding selected on the upload form."""


class PluginSettings(Section):
    """Settings for the ESR Bridge plugin in Totara."""

    every_minutes: int = Field(default=60, ge=1)
    """How often to poll the plugin for changes to people's certifications."""
    assign: bool = False
    """Whether recording training also assigns the person to the certification, which makes it required for good."""


class TotaraSiteSettings(SiteSettings):
    """The settings that Totara's writers and reader receive."""

    graphql: GraphqlSettings = GraphqlSettings()
    """Settings for the drivers ``totara-graphql`` and ``totara-plugin``."""
    hr_import: HrImportSettings = HrImportSettings()
    """Settings for the driver ``totara-hr-import``."""
    completion_upload: CompletionUploadSettings = CompletionUploadSettings()
    """Settings for the driver ``totara-completion-upload``, which is for ``routes.learning`` only."""
    plugin: PluginSettings = PluginSettings()
    """Settings for the driver ``totara-plugin``."""

    @property
    def plugin_secret(self) -> Path | None:
        """The secret file for plugin calls: the API client's secret if there is a client, otherwise the token."""
        return self.graphql.client_secret_file if self.graphql.client_id else self.token_file
