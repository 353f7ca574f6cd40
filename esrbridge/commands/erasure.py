"""``esrbridge people erase`` and ``esrbridge people retention``."""

import shlex
from http import HTTPStatus
from typing import TYPE_CHECKING, Annotated, Final

import typer

from esrbridge.commands.options import (
    JsonOption,
    Now,
    TargetArgument,
    Trust,
    create_target,
    print_json,
    print_lines,
    returns,
    run_async,
)
from esrbridge.exit_codes import ATTENTION, SUCCESS
from esrbridge.targets.address import is_url
from shared.common.person_numbers import as_entered, refer_to
from shared.contracts.staff import erasure as contract
from shared.contracts.staff.lookup import PERSON_HELP
from shared.errors import ConfigurationError

if TYPE_CHECKING:
    from esrbridge.targets.session import Session
    from shared.contracts.staff.erasure import ErasureReport, RetentionReport


_POLL_SECONDS: Final = 0.5
_INTERRUPTED: Final = 130
_RECORD_LINES: Final = {
    "restored": "Erased before the database was restored, and not erased again yet",
    "rejected": "Listed by a rejected record of erasures, and not erased",
}
_RETENTION_LINES: Final = (
    ("Leavers", "leavers_days", "leavers"),
    ("Withdrawn applicants", "withdrawn_applicants_days", "withdrawn_applicants"),
    ("Closed dead letters", "dead_letters_days", "dead_letters"),
    ("Audit entries", "audit_days", "audit_entries"),
)


@returns(contract.ERASE_PERSON)
def erase(
    target: TargetArgument,
    person: Annotated[str, typer.Argument(help=PERSON_HELP)],
    trust: Trust = "",
    yes: Annotated[bool, typer.Option("--yes", help="Erase the person. It cannot be undone.")] = False,
    why: Annotated[str, typer.Option("--why", help="Reason for the audit trail. Do not name the person.")] = "",
    force: Annotated[
        bool, typer.Option("--force", help="Do not wait for their account's suspension or their completions.")
    ] = False,
    wait: Annotated[int, typer.Option("--wait", min=0, help="Seconds to wait for running services to finish.")] = 60,
    reveal: Annotated[bool, typer.Option("--reveal", help="Show their name in the preview. This is audited.")] = False,
    json_: JsonOption = False,
    now: Now = None,
) -> None:
    """Erase a former employee, applicant or non-staff person from every service. Without --yes, only preview it.

    Nothing is withdrawn from ESR or the LMS. The exit code is 1 if a preview finds that the person cannot be erased
    yet, or a service is down or has not finished. It is 2 if --yes is refused.
    """
    from shared.network.service_client import ServiceError

    if yes and not why.strip():
        raise ConfigurationError("--yes needs a reason. Add --why, without the person's name")
    destination = create_target(target, trust, now)

    identity: list[str] = []

    async def request(session: "Session") -> "ErasureReport | str":
        call, vpd, who = session.client.call, session.vpd, await session.resolve_name(destination.who)
        try:
            if not yes:
                preview = await call(contract.PREVIEW_ERASURE.at(vpd), who=who, person_id=as_entered(person))
                identity.extend([] if json_ else await _identify(session, preview.person_ids[0], reveal=reveal))
                return preview
            report = await call(
                contract.ERASE_PERSON.at(vpd), who=who, why=why, person_id=as_entered(person), force=force
            )
        except ServiceError as error:
            if error.status == HTTPStatus.SERVICE_UNAVAILABLE and isinstance(error.detail, str):
                return error.detail
            raise session.convert_error(error) from None
        await session.wait_until_idle()
        return await _wait_for_services(session, report, wait if destination.is_remote else 0)

    try:
        report = run_async((destination.run_actions if yes else destination.run_reads)(request))
    except KeyboardInterrupt:
        advice = "The erasure may have begun. Run the same command again to finish it or see the result."
        typer.echo(f"\nInterrupted. {advice if yes else 'Nothing was changed.'}", err=True)
        raise typer.Exit(_INTERRUPTED) from None
    if isinstance(report, str):
        typer.echo(report, err=True)
        raise typer.Exit(ATTENTION)
    if json_:
        print_json(report.to_json())
    else:
        heading, *lines = _describe_erasure(report, is_confirmed=yes)
        print_lines([heading, *identity, *lines])
    is_blocked = not report.erased_on and (yes or report.refusals or report.waits)
    raise typer.Exit(ATTENTION if is_blocked or report.unfinished else SUCCESS)


async def _identify(session: "Session", person_id: str, *, reveal: bool) -> list[str]:
    """Return lines that say who a person is, so that a mistyped ID is noticed before it is too late."""
    from shared.contracts.staff.people import GET_PERSON
    from shared.formats.positions import position_title
    from shared.network.service_client import ServiceError

    try:
        person = await session.client.call(GET_PERSON.at(session.vpd, refer_to(person_id)), reveal=reveal)
    except ServiceError as error:  # they are erased already, or the user may erase but not look people up
        return [] if error.status == HTTPStatus.NOT_FOUND else [f"  Their details are not available: {error.sentence}"]
    number = person.employee_number or person.applicant_number
    details = (
        f"{person.first_name} {person.last_name}".strip() if reveal else "",
        number and f"number {number}",
        person.hire_date and f"hired {person.hire_date}",
        position_title(person.position_name),
        person.organisation_name,
    )
    return [
        f"  {', '.join(filter(None, details)) or 'No details'}.{'' if reveal else ' Add --reveal to see their name.'}"
    ]


async def _wait_for_services(session: "Session", report: "ErasureReport", seconds: float) -> "ErasureReport":
    import asyncio
    import time

    deadline = time.monotonic() + seconds
    while True:
        progress = [await session.call(contract.GET_PROGRESS, person_id=refer_to(key)) for key in report.person_ids]
        unfinished = sorted({service for item in progress for service in item.unfinished})
        if not unfinished or time.monotonic() >= deadline:
            return report.model_copy(update={"unfinished": unfinished, "erased_on": progress[0].erased_on})
        await asyncio.sleep(_POLL_SECONDS)


def _describe_erasure(report: "ErasureReport", *, is_confirmed: bool) -> list[str]:
    status = "" if report.status == "other" else f": {report.status}"
    lines = [
        f"Person {' and '.join(report.person_ids)}{status}{f', ended {report.ended_on}' if report.ended_on else ''}"
    ]
    if report.rows:
        lines += ["", "Rows to erase:" if report.unfinished or not is_confirmed else "Rows erased:"]
    for service, tables in report.rows.items():
        lines.append(f"  {service}: {', '.join(f'{name} {count}' for name, count in tables.items())}")
    lines += ["", "What remains:", *(f"  - {note}" for note in report.remains), ""]
    if report.unfinished:
        return [*lines, f"Not finished in: {', '.join(report.unfinished)}. Each finishes by itself when it runs."]
    if report.erased_on:
        return [*lines, f"Erased on {report.erased_on}."]
    if is_confirmed:
        return [lines[0], "Not erased: a new file shows that the person has come back."]
    if report.refusals:
        return [lines[0], f"Cannot be erased: {'; '.join(report.refusals)}."]
    if report.waits:
        return [*lines, f"Not yet: {'; '.join(report.waits)}. Wait, or add --force to leave that undone."]
    return [*lines, "Nothing was changed. To erase the person, add --yes and --why."]


def _days_option(name: str) -> typer.models.OptionInfo:
    option: typer.models.OptionInfo = typer.Option(
        name, min=1, max=36_500, help="Try this period instead of the setting."
    )
    return option


@returns(contract.PREVIEW_RETENTION)
def retention(
    target: TargetArgument,
    trust: Trust = "",
    leavers_days: Annotated[int | None, _days_option("--leavers-days")] = None,
    withdrawn_applicants_days: Annotated[int | None, _days_option("--withdrawn-applicants-days")] = None,
    dead_letters_days: Annotated[int | None, _days_option("--dead-letters-days")] = None,
    audit_days: Annotated[int | None, _days_option("--audit-days")] = None,
    limit: Annotated[int, typer.Option("--limit", min=0, max=1000, help="Maximum number of person IDs.")] = 20,
    json_: JsonOption = False,
    now: Now = None,
) -> None:
    """Show what the trust's retention periods, or the given ones, would remove now and within 30 days.

    Nothing is changed. The exit code is 1 if an earlier erasure has not finished, or has to be applied again. An
    auditor or approver gets the counts without person IDs.
    """

    async def read(session: "Session") -> "RetentionReport":
        return await session.call(
            contract.PREVIEW_RETENTION,
            leavers_days=leavers_days,
            withdrawn_applicants_days=withdrawn_applicants_days,
            dead_letters_days=dead_letters_days,
            audit_days=audit_days,
            limit=limit,
        )

    report = run_async(create_target(target, trust, now).run_reads(read))
    if json_:
        print_json(report.to_json())
    else:
        lines = [*_describe_retention(report), *_describe_unfinished(report.unfinished, target, limit)]
        print_lines([*lines, "Nothing was changed."])
    raise typer.Exit(ATTENTION if report.unfinished_count or report.restored_count else SUCCESS)


def _describe_retention(report: "RetentionReport") -> list[str]:
    lines = [
        f"{label}: {report.counts[count]} past {days} days"
        if (days := report.days[period])
        else f"{label}: no period set"
        for label, period, count in _RETENTION_LINES
    ]
    if report.person_ids:
        lines.append(f"Person IDs to erase include: {', '.join(report.person_ids)}")
    if report.counts["postponed"]:
        lines.append(f"Postponed: {report.counts['postponed']}")
        lines += [f"  {person_id}: {reason}" for person_id, reason in report.postponed.items()]
    if report.held:
        lines.append(f"Held: {report.held} need approval, because too many were due on one night (esrbridge approvals)")
    if report.coming_count:
        lines.append(f"Due within 30 days: {report.coming_count}")
        lines += [f"  {person_id}: {day}" for person_id, day in report.coming.items()]
    for state, label in _RECORD_LINES.items():
        if person_ids := [person_id for person_id, value in report.recorded.items() if value == state]:
            lines.append(f"{label}: {', '.join(person_ids)}")
    if report.restored_count and not report.recorded:
        lines.append(f"{_RECORD_LINES['restored']}: {report.restored_count}")
    if report.unfinished_count and not report.unfinished:
        lines.append(f"Unfinished erasures: {report.unfinished_count}")
    return lines


def _describe_unfinished(services_by_person: dict[str, list[str]], target: str, limit: int) -> list[str]:
    if not services_by_person:
        return []
    all_services = sorted({service for services in services_by_person.values() for service in services})
    return [
        f"Unfinished erasures: {len(services_by_person)}, in {', '.join(all_services)}",
        *(f"  {person_id}: {', '.join(services)}" for person_id, services in list(services_by_person.items())[:limit]),
        "Check that these services are running and can reach the broker."
        if is_url(target)
        else f"To finish them, run: esrbridge once {shlex.quote(target)}",
    ]
