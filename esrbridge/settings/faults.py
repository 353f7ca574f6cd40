"""Validates settings before they are used."""

from dataclasses import replace
from pathlib import Path

from services.console.notices.checks import check_channels, check_mail_server
from services.console.web.access.guard import machines
from services.console.web.app import provider_of
from shared.config import BridgeConfig
from shared.config.faults import Fault
from shared.config.reading import Reading, TrustSection, read_settings
from shared.errors import ConfigurationError
from shared.settings.parts import parts_of
from shared.settings.secrets import check_secrets

_SEE_MANUAL = "See docs/notices.md."


def faults_in(path: Path, *, secrets: bool) -> tuple[list[str], list[Fault]]:
    """Return the configured trusts and all validation errors, ordered by file and line."""
    reading = read_settings(path)
    found = list(_of_console(reading)) if secrets else []
    if secrets:
        reading = replace(reading, sections=check_secrets(reading.sections, path.parent))
    found += _check_console_notifications(reading, secrets=secrets)
    found += [fault for section in reading.sections for fault in _check_notify(section, reading, secrets=secrets)]
    parts = parts_of(reading)
    found += [*parts.faults, *(fault for part in parts.parts for fault in part.faults)]
    vpds = sorted({section.vpd for section in reading.sections if section.vpd})
    return vpds, sorted(dict.fromkeys(found), key=lambda fault: (fault.file, fault.line, fault.place))


def _of_console(reading: Reading) -> list[Fault]:
    if reading.console is None:
        return []
    config = BridgeConfig(console=reading.console.beside(reading.path.parent))
    found = []
    for use in (lambda: provider_of(config), lambda: machines(config.console, ())):
        try:
            use()
        except ConfigurationError as error:
            found.append(Fault(str(reading.path), 0, "console", error.sentence, "Put the secret there."))
    return found


def _check_notify(section: TrustSection, reading: Reading, *, secrets: bool) -> list[Fault]:
    places = section.trust.beside(reading.path.parent).notify if section.trust else ()
    checked = section
    for key, message in check_channels(places, reading.console, secrets=secrets):
        if not any(fault.place.endswith(key) for fault in section.faults):  # an unreadable secret is reported already
            checked = checked.with_fault(message, _SEE_MANUAL, key)
    return list(checked.faults[len(section.faults) :])


def _check_console_notifications(reading: Reading, *, secrets: bool) -> list[Fault]:
    if reading.console is None:
        return []
    console = reading.console.beside(reading.path.parent)
    errors = list(check_channels(console.notify, console, secrets=secrets))
    if console.mail:
        errors += check_mail_server(console.mail, secrets=secrets)
    return [Fault(str(reading.path), 0, f"console.{key}", message, _SEE_MANUAL) for key, message in errors]
