"""``esrbridge completions worklist``: the changes that only ESR's administrator can make."""

from typing import Final

from esrbridge.commands.options import (
    CsvOutput,
    JsonOption,
    Now,
    TargetArgument,
    Trust,
    check_csv_output,
    create_target,
    print_result,
    returns,
    run_async,
    save_csv,
)
from shared.contracts.command import Each
from shared.contracts.completions.outbound import LIST_WORKLIST

_TEXT: Final = Each(
    "Person {person_id}[, employee number {employee_number}]: {competence_name!c} ({competence_id})",
    "  [ESR's record{date_from!x}][ {esr_record_id}][ is from {date_from}][ to {date_to}][. {date_from!x}]"
    "{instruction}",
    "  Reference {reference}: {meaning} ({code}).",
    empty="ESR's administrator has nothing to do.",
)


@returns(LIST_WORKLIST)
def worklist(
    target: TargetArgument,
    output: CsvOutput = None,
    json_: JsonOption = False,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """List the records that ESR's administrator has to add, change or delete, because ESR's interface cannot."""
    from shared.sheets.worklist_sheet import build_sheet, fetch_all, sort_for_typing

    check_csv_output(output, as_json=json_)
    destination = create_target(target, trust, now)
    reading = destination.run_reads(lambda session: fetch_all(lambda after: session.call(LIST_WORKLIST, after=after)))
    entries = run_async(reading)
    if output is None:
        print_result(LIST_WORKLIST.to_json(entries if json_ else sort_for_typing(entries)), _TEXT, as_json=json_)
    else:
        save_csv(output, build_sheet(entries))
