"""Error codes, each with a short meaning and advice for operators.

ESR's file and record codes are in ``shared.esr.faults``; this module has the rest. ``docs/reference/codes.md`` lists
them all.
"""

from enum import StrEnum


class Code(StrEnum):
    """An error code with a description and advice for operators."""

    meaning: str
    advice: str

    def __new__(cls, value: str, meaning: str, advice: str) -> "Code":
        """Create a member from its value, meaning and advice."""
        member = str.__new__(cls, value)
        member._value_ = value
        member.meaning = meaning
        member.advice = advice
        return member


class LmsCode(Code):
    """Errors and warnings about a completion file, an HTTP request from the LMS, or one completion."""

    L001 = (
        "L001",
        "the file is not text in UTF-8, UTF-16 or the expected encoding",
        "Save or export it as CSV UTF-8. For Excel's MS-DOS or Macintosh form, you can set `csv_encoding` instead.",
    )
    L002 = (
        "L002",
        "the header row does not match the columns in the profile",
        (
            "Compare the export's columns with the profile (docs/reference/lms-files.md). Change one of them so that "
            "they match. "
            "A staff list belongs in from-posts, and its columns are chosen with `esrbridge people staff-list columns`."
        ),
    )
    L003 = (
        "L003",
        "a row has the wrong number of columns, so the file may be incomplete",
        "Get the file again. If the problem continues, check the row shown.",
    )
    L004 = (
        "L004",
        "a value has no closing quote or is too long, so the file may be incomplete",
        "Get the file again. If the problem continues, check the row shown.",
    )
    L005 = (
        "L005",
        "the request is not a JSON object with a list of 1 to 5000 completions",
        "Check the request against docs/reference/lms-files.md.",
    )
    L006 = (
        "L006",
        "the file is empty",
        "The export or transfer probably failed. Create the file again.",
    )
    L007 = (
        "L007",
        "the workbook cannot be read",
        "Open it in Excel and save it as an Excel workbook (.xlsx) or as CSV UTF-8.",
    )
    L008 = (
        "L008",
        "the file is too large",
        "Split the file. If it is a workbook, you can save it as CSV UTF-8, which has a much higher limit.",
    )
    L009 = (
        "L009",
        "dates have the month before the day",
        "Write dates as 31/01/2026 or 2026-01-31, or add their format to the profile (docs/reference/lms-files.md).",
    )
    L010 = (
        "L010",
        "the file is cut off",
        "Fetch or export it again, and put it into the same folder.",
    )
    L101 = (
        "L101",
        "a mandatory column is empty",
        "Fill in the column at its source, or edit the record and replay it.",
    )
    L102 = (
        "L102",
        "the user's ID number is not in the format '<trust>-<person ID>' for this trust",
        (
            "Check the account's ID number in the LMS, or discard the record if the person is not in ESR. For employee "
            "numbers, see docs/reference/lms-files.md."
        ),
    )
    L103 = (
        "L103",
        "the date or time is not in a format that the profile allows",
        (
            "Correct the value, then replay the record. Write a date as 2026-03-03 and a time as "
            "2026-03-03T14:22:10+00:00."
        ),
    )
    L104 = (
        "L104",
        "a value is longer than 255 characters",
        "Correct the value at its source, or edit the record and replay it.",
    )
    L105 = (
        "L105",
        "a field is unknown, is not text, or conflicts with another field",
        (
            "Send each field in docs/reference/lms-files.md as text, with one of user_idnumber, person_id and "
            "employee_number."
        ),
    )
    L106 = (
        "L106",
        "the same reference appears twice in the request with different content",
        "Check in the LMS which one is correct. Give the other its own reference, or leave it out.",
    )
    L107 = (
        "L107",
        "the certification status is not listed in the profile",
        "Add the status to 'statuses' in the profile (docs/reference/lms-files.md), then replay the record.",
    )
    L108 = (
        "L108",
        "the 'withdrawn' field must be yes or no",
        (
            "Enter yes if the LMS has withdrawn the completion. Otherwise enter no or leave it blank. Then replay the "
            "record."
        ),
    )
    L109 = (
        "L109",
        "a spreadsheet has damaged the value: a shortened number (1.2E+07), an error (#N/A) or 2 merged columns",
        "Enter the value as text in its own cell and send the file again, or edit the record and replay it.",
    )
    L110 = (
        "L110",
        "the date is not plausible",
        (
            "Check the year and correct the date, then replay the record. If the bridge read it from the LMS, correct "
            "it there and discard the record."
        ),
    )
    L111 = (
        "L111",
        "the value is not an employee number",
        "Correct it in the LMS and send the row again. Then discard the record.",
    )
    L112 = (
        "L112",
        "the employee number may be another trust's, because the site is shared",
        "Export the account's key instead. If the person is this trust's, you can replay the record.",
    )
    L113 = (
        "L113",
        "the row has no employee number or ID number",
        (
            "If people without a number are not for ESR, say so once: add 'ignore_rows_without: user_idnumber' to the "
            "export's profile (docs/reference/lms-files.md). Otherwise enter the number in the LMS and export the row "
            "again. Then discard the failed record."
        ),
    )
    L201 = (
        "L201",
        "the reference matches an existing person's, apart from zeros that spreadsheets drop or add",
        "Use the existing reference, or give a new person a different one. Then replay the record.",
    )
    L202 = (
        "L202",
        "the reference belongs to someone with a different name or date of birth",
        (
            "If this is a different person, give them their own reference in the list and discard the record. If it "
            "is the same person, change 1 detail at a time and send a separate list for each change, or if they were "
            "erased, run 'esrbridge people readmit' and replay the record."
        ),
    )
    L203 = (
        "L203",
        "the row starts after one of the person's periods has ended, and its list has no column for the last day",
        (
            "If they are coming back, send the row in a list with the column 'end', which may be empty. Otherwise "
            "send it with their earlier start."
        ),
    )
    L301 = (
        "L301",
        "some columns in the file are ignored (warning)",
        (
            "If one of these columns should be read, give it the heading shown in the manual. Otherwise no action is "
            "needed."
        ),
    )
    L302 = (
        "L302",
        "the file is not Unicode, and was read as Excel's MS-DOS or Macintosh form (warning)",
        "Check any names with accents. In future, save the file as CSV UTF-8.",
    )
    L303 = (
        "L303",
        "a name contains a symbol that should probably be a letter, and was loaded unchanged (warning)",
        (
            "Correct the name and save the file as CSV UTF-8 or as a workbook. For Excel's MS-DOS or Macintosh form, "
            "you can set `csv_encoding` instead."
        ),
    )
    L304 = (
        "L304",
        "the workbook has hidden rows or columns, which are read like the others (warning)",
        "Hiding or filtering a row does not leave it out. Delete what should not be loaded.",
    )
    L305 = (
        "L305",
        "remarks below the table, or a sheet with another table, are left out (warning)",
        "If they are meant to be loaded, make them whole rows of the table. Otherwise no action is needed.",
    )


class AccountCode(Code):
    """Warnings about accounts that the LMS accepted: a value was replaced, or the person may be unable to sign in."""

    A101 = (
        "A101",
        "the person has no first name, so the account uses their preferred name or a hyphen",
        (
            "If the person has only one name, no action is needed. Otherwise add the first name in the source system. "
            "The account will update automatically."
        ),
    )
    A102 = (
        "A102",
        (
            "the username was too long, was reserved or had characters that an LMS rejects, so the account uses a "
            "different one"
        ),
        "Tell the person their username. If you use single sign-on, check that it still matches.",
    )
    A103 = (
        "A103",
        ("a name had angle brackets or more than 100 characters, so it was cleaned up for the account"),
        "If the name is wrong, correct it in the source system. The account will update automatically.",
    )
    A104 = (
        "A104",
        "an LMS would reject the e-mail address, so the account uses a placeholder that cannot receive e-mail",
        "Correct the e-mail address in the source system. The account will update automatically.",
    )
    A105 = (
        "A105",
        "the account has no working e-mail address, so the person has no password and cannot sign in",
        "Add an address of their own in the source system, or set a password in the LMS and give it to them.",
    )
    A106 = (
        "A106",
        "the person's username or e-mail address has changed, and the LMS could not tell them how to sign in",
        (
            "Tell the person their username. They can set a password on the LMS's sign-in page. If the earlier address "
            "was not theirs, set a new password in the LMS now."
        ),
    )
    A107 = (
        "A107",
        "several people have or had this e-mail address, so the bridge does not use it and sends no password to it",
        (
            "Add an address of their own in the source system. The account will update automatically. If these are "
            "two records of one person, record that decision instead. If the address is now theirs alone, enter it on "
            "their account in the LMS. If this warning stays, set a password for them there."
        ),
    )
    A108 = (
        "A108",
        "the directory does not know the person, so the account keeps its present login or gets an applicant's",
        "Add the person to the directory with their employee number. The account will update within a day.",
    )


class MessageCode(Code):
    """Errors that any message can have."""

    R900 = (
        "R900",
        "the message does not identify its trust, file and line",
        (
            "Find out what else is publishing to the bridge's exchanges. Only ingest should do this. Then discard the "
            "record."
        ),
    )
    R901 = (
        "R901",
        "the message body cannot be read",
        "Check which release each service is running. Replay the record when they are all on the latest one.",
    )
    R902 = (
        "R902",
        "a required column is missing or not valid",
        "Edit the column shown, then replay the record.",
    )
    R903 = (
        "R903",
        "the service does not support this type of message",
        "A record type is routed to a service that does not support it. Check that the profile matches this release.",
    )
    R904 = (
        "R904",
        "the message is for a trust that has never been set up in the bridge",
        "Add the trust to bridge.yaml, or correct its settings there. Then replay the record.",
    )
    UNEXPECTED = (
        "UNEXPECTED",
        "an unexpected error occurred",
        (
            "Report the problem, quoting the failed record's ID. The service log shows where the error happened. "
            "Replay the record when a fix has been released."
        ),
    )
    BROKER_DELIVERY_LIMIT = (
        "BROKER_DELIVERY_LIMIT",
        "the consumer stopped each time the message was delivered",
        "Check the service's memory use and log. Fix the cause, then replay the record.",
    )


class CompletionCode(Code):
    """The bridge's own reasons why a completion is not in ESR: it is waiting, withheld, or needs attention."""

    O101 = (
        "O101",
        "the person is not a member of the trust's staff and is not in ESR",
        "No action is needed. If they are hired, their completions will be sent automatically.",
    )
    O102 = (
        "O102",
        "the person has left, and the trust does not send completions for leavers",
        "No action is needed. It will be sent if they are rehired, or if 'completions.leavers' is set to 'send'.",
    )
    O103 = (
        "O103",
        "ESR has the same training from another source",
        "No action is needed.",
    )
    O104 = (
        "O104",
        "ESR has not sent any details for this person yet",
        "Wait for the next ESR file. If the problem continues, check the person ID in the LMS.",
    )
    O105 = (
        "O105",
        "its withdrawal is on hold, because the number of withdrawals is over the trust's daily limit",
        "Check whether the LMS has lost data. Then approve or reject it with 'esrbridge approvals'.",
    )
    O106 = (
        "O106",
        "it is from before go-live, and the person has a newer completion of the same competence",
        "No action is needed. It will be sent if the newer one is withdrawn, or if 'completions.history' is 'all'.",
    )
    O107 = (
        "O107",
        "it waits for ESR's ID of a record, or for the answer to another completion of the same competence",
        "No action is needed. If the ID or the answer does not arrive, that will need attention.",
    )
    O108 = (
        "O108",
        "ESR keeps one record for each person and competence, and has one that is at least as new",
        "No action is needed. It will be sent if that record is removed.",
    )
    O109 = (
        "O109",
        "it is on hold, because it may not be training, it is part of a surge, or its expiry date looks mistyped",
        "Check that the training took place. Then approve or reject it with 'esrbridge approvals'.",
    )
    O110 = (
        "O110",
        "an operator rejected sending it",
        "Correct it in the LMS, or recall it. To send it after all, name it with 'esrbridge approvals approve --only'.",
    )
    O111 = (
        "O111",
        "it may not be training, and the trust keeps such completions back",
        "Correct or remove it in the LMS. To send it after all, change 'basis' in the mappings.",
    )
    O201 = (
        "O201",
        "ESR has not confirmed the completion, and the trust's limit on resends has been reached",
        "Ask ESR whether the file arrived. Then resend the reference, or settle it and give a reason.",
    )
    O202 = (
        "O202",
        "an operator abandoned it",
        "No action is needed. To reopen it, run 'esrbridge completions settle --undo'.",
    )
    O203 = (
        "O203",
        "an operator withdrew it",
        "No action is needed. To reinstate it, run 'esrbridge completions withdraw --undo'.",
    )
    O204 = (
        "O204",
        "ESR has not answered, and the record is not resent automatically because ESR could load it twice",
        (
            "Look at the person's competences in ESR. If the change is missing, resend the reference. If it is there, "
            "ask ESR to send its answer again, or settle the completion."
        ),
    )
    O301 = (
        "O301",
        "ESR's interface cannot make this change",
        "Ask ESR's administrator to make it. See 'esrbridge completions worklist'.",
    )
    O302 = (
        "O302",
        "the change needs ESR's ID of the record, and neither its answer nor its feed has given one",
        "Ask ESR's administrator to make it. See 'esrbridge completions worklist'.",
    )
    O303 = (
        "O303",
        "the completion renewed a record that ESR had from another source, which a withdrawal would remove",
        "Ask ESR's administrator to restore the earlier dates. See 'esrbridge completions worklist'.",
    )


class ConfirmationCode(Code):
    """Anomalies in ESR's confirmation of a completion file; the reason of a ``ConfirmationUnmatched``."""

    C101 = (
        "C101",
        "the confirmation refers to a completion file that was never sent",
        (
            "Ask ESR who sent the file. If a database was restored, see docs/hosting/recovery.md. Then set the task "
            "aside."
        ),
    )
    C102 = (
        "C102",
        "the confirmation contains a reference that was never sent",
        "Ask ESR what it loaded under this reference. If the record is not the trust's, ask ESR to remove it.",
    )
    C103 = (
        "C103",
        "the confirmation contains a reference that was sent in a different file",
        "No completion was updated. Ask ESR to send the confirmation for that file again.",
    )
    C104 = (
        "C104",
        "the confirmation gives the wrong position in the file, but was still matched to the record",
        "Check one of these records in ESR. If ESR confused it with another record, tell ESR and send both again.",
    )
    C105 = (
        "C105",
        "the confirmation gives a different record type from the one sent, so it was not applied",
        "Ask ESR to send the confirmation for that file again.",
    )
    C106 = (
        "C106",
        "ESR has rejected a record that it confirmed earlier, and the rejection now applies",
        "Check whether the achievement is in ESR, then follow the advice for the rejection code.",
    )
    C107 = (
        "C107",
        "the totals in the confirmation do not match the records it lists",
        "Ask ESR to send the confirmation again. Unconfirmed records stay open.",
    )
    C108 = (
        "C108",
        "the confirmation line comes before any line that names a completion file",
        "No completion was updated. Ask ESR to send the confirmation again.",
    )
    C109 = (
        "C109",
        "ESR loaded part of the file but did not report which records",
        "The file's records stay open. Ask ESR to confirm each record, or send the records again.",
    )
    C110 = (
        "C110",
        "ESR rejected a whole file after confirming some of its records",
        "The confirmed records stay confirmed. Check that these achievements are in ESR.",
    )
    C111 = (
        "C111",
        "the confirmation is for a different person from the record with that reference, so it was not applied",
        (
            "Ask ESR which person it loaded the record for. If a database was restored from a backup, see "
            "docs/hosting/recovery.md."
        ),
    )
    C112 = (
        "C112",
        "the confirmation gives a different competence or date from the record that was sent, so it was not applied",
        "Check what ESR holds for the person, and that the profile reads the right columns of the confirmation.",
    )
    C113 = (
        "C113",
        "the confirmation could be for any of several records, so it was not applied",
        "Check in ESR which of the person's open records were loaded. Settle those, and resend the others.",
    )
    C114 = (
        "C114",
        "no record was sent with the position, or the person and competence, that the confirmation gives",
        "Ask ESR which record it means, and check that the profile reads the right columns of the confirmation.",
    )
