"""Error codes, each with a short meaning and advice for operators.

ESR's file and record codes are in ``shared.esr.faults``; this module has the rest. ``docs/codes.md`` lists them all.
"""

from enum import StrEnum


class Code(StrEnum):
    """A code with its meaning and its advice."""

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
        "the file is not text in the profile's encoding",
        "Set the export's encoding to the profile's (UTF-8 unless it says otherwise) and export again.",
    )
    L002 = (
        "L002",
        "the header row does not hold the columns of the profile",
        "Compare the export's columns with the profile (docs/lms-files.md); change the one or the other.",
    )
    L003 = (
        "L003",
        "a row has the wrong number of columns; the file may be cut short",
        "Fetch the file again; if it stays so, look at the row that is named.",
    )
    L004 = (
        "L004",
        "a quoted value is not closed, or a value is too long; the file may be cut short",
        "Fetch the file again; if it stays so, look at the row that is named.",
    )
    L005 = (
        "L005",
        "the request is not a JSON object with a list of 1 to 5000 completions",
        "Compare the request with docs/lms-files.md.",
    )
    L006 = (
        "L006",
        "the file is empty",
        "The export or the transfer probably failed; make the file again.",
    )
    L007 = (
        "L007",
        "the workbook cannot be read",
        "Open it in Excel and save it as an Excel workbook (.xlsx) or as CSV UTF-8.",
    )
    L008 = (
        "L008",
        "the file is too large",
        "Split it, or save a workbook as CSV UTF-8, which may be much larger.",
    )
    L009 = (
        "L009",
        "dates have the month before the day",
        "Write them as 31/01/2026 or 2026-01-31, or name their form in the profile (docs/lms-files.md).",
    )
    L101 = ("L101", "a mandatory column is empty", "Fill the column in the LMS, or edit the record and replay it.")
    L102 = (
        "L102",
        "the user's id number is not '<trust>-<person ID>' of this trust",
        "Check the account's id number in the LMS, or discard the record if the person is not ESR staff.",
    )
    L103 = (
        "L103",
        "not a date or time in a form of the profile",
        "Correct the value (a date as 2026-03-03, a time as 2026-03-03T14:22:10+00:00) and replay the record.",
    )
    L104 = (
        "L104",
        "a value is longer than 255 characters",
        "Shorten the value in the LMS, or edit the record and replay it.",
    )
    L105 = (
        "L105",
        "a field is not known, is not text, or contradicts another",
        "Give each field of docs/lms-files.md as text, and one of user_idnumber and person_id; then send again.",
    )
    L106 = (
        "L106",
        "the same reference stands twice in the request with different content",
        "Find out in the LMS which of the two is right, and send the other under its own reference or not at all.",
    )
    L107 = (
        "L107",
        "the certification's status is none of the profile's texts",
        "Add the text to 'statuses' of the profile (docs/lms-files.md), then replay the record.",
    )
    L108 = (
        "L108",
        "the field 'withdrawn' says neither yes nor no",
        "Write yes for a completion that the LMS has taken back, else no or nothing; then replay the record.",
    )
    L109 = (
        "L109",
        "a spreadsheet has spoilt the value: a number cut short (1.2E+07), an error (#N/A), or two columns merged",
        "Enter the value again as text, in a cell of its own, and send the file again; or edit and replay the record.",
    )
    L110 = (
        "L110",
        "the date cannot be right",
        "Look at its year, correct it and replay the record.",
    )
    L201 = (
        "L201",
        "like the reference of somebody who is known, but for zeros that spreadsheets drop or add",
        "Write the reference as it is known, or give a new person another one; then replay the record.",
    )
    L202 = (
        "L202",
        "the reference belongs to somebody with another name or date of birth",
        (
            "Is this another person? Give them a reference of their own in the list, and discard the record. "
            "If it is the same person, change one detail at a time, each in a list of its own."
        ),
    )
    L301 = (
        "L301",
        "columns of the file are ignored (warning)",
        "Nothing, unless one of them is meant to be read: then give it the heading that the manual names.",
    )
    L302 = (
        "L302",
        "the file's code page was guessed (warning)",
        "Check names with accents, and save the file as CSV UTF-8 in future.",
    )
    L303 = (
        "L303",
        "a name holds a symbol where a letter was probably meant; it is kept as it is (warning)",
        "Correct the name, and save the file as CSV UTF-8 or as a workbook: other formats lack some letters.",
    )


class AccountCode(Code):
    """Warnings about an account: a value that an LMS would refuse was replaced, so that the person has an account."""

    A101 = (
        "A101",
        "the person has no first name; the account has their preferred name or a hyphen",
        "Nothing, if the person has only one name. Otherwise have it entered at the source; the account follows.",
    )
    A102 = (
        "A102",
        "the user name had characters that an LMS refuses, or was too long or reserved; the account has another",
        "Tell the person their user name. With single sign-on, check that it still matches.",
    )
    A103 = (
        "A103",
        "a name had angle brackets or control characters, or more than 100 characters; the account has it without",
        "Have the name corrected at the source if it is wrong; the account follows.",
    )
    A104 = (
        "A104",
        "the e-mail address is not one that an LMS takes; the account has one that takes no mail",
        "Have the address corrected at the source; the account follows.",
    )


class MessageCode(Code):
    """Errors that any message can have."""

    R900 = (
        "R900",
        "the message does not say which trust, file and line it comes from",
        "Find out who else publishes to the bridge's exchanges; only ingest may. Then discard the letter.",
    )
    R901 = (
        "R901",
        "the message body cannot be read",
        "Compare the releases that are running; replay the letter once all are of the newest.",
    )
    R902 = (
        "R902",
        "a column that is needed is missing or malformed",
        "Edit the column that is named and replay the letter.",
    )
    R903 = (
        "R903",
        "the service has no use for such a message",
        "Compare profile and release: a record type is routed to a service that does not know it.",
    )
    R904 = (
        "R904",
        "the bridge has never served the trust that the message is about",
        "Put the trust into bridge.yaml, or correct what is said of it there, and replay the letter.",
    )
    UNEXPECTED = (
        "UNEXPECTED",
        "handling failed in a way nobody foresaw",
        "Report it with the letter's id; the log of the service names the place. Replay it after a corrected release.",
    )
    BROKER_DELIVERY_LIMIT = (
        "BROKER_DELIVERY_LIMIT",
        "the consumer stopped each time the message was delivered",
        "Look at the service's memory and log, mend the cause, then replay the letter.",
    )


class CompletionCode(Code):
    """The bridge's own reasons why a completion is not in ESR: it is waiting, withheld, or needs attention."""

    O101 = (
        "O101",
        "the person is not on the staff of the trust, and ESR does not know them",
        "Nothing is to be done. When they are hired, what they completed is sent by itself.",
    )
    O102 = (
        "O102",
        "the person has left, and the trust withholds what leavers completed",
        "Nothing is to be done. It is sent when they are rehired, or when 'completions.leavers' says 'send'.",
    )
    O103 = (
        "O103",
        "ESR came to hold the same learning by itself before it was sent",
        "Nothing is to be done.",
    )
    O104 = (
        "O104",
        "ESR has sent nothing about the person yet",
        "Wait for ESR's next file; if it stays so, look whether the person ID in the LMS is right.",
    )
    O201 = (
        "O201",
        "ESR has not answered, and it was sent again as often as the trust allows",
        "Ask ESR whether the file arrived; then resend the reference, or settle it with a reason.",
    )
    O202 = (
        "O202",
        "an operator gave it up",
        "Nothing is to be done. 'esrbridge completions settle --undo' takes it up again.",
    )
    O203 = (
        "O203",
        "an operator withdrew it",
        "Nothing is to be done. 'esrbridge completions withdraw --undo' lets it stand again.",
    )


class ConfirmationCode(Code):
    """Anomalies in ESR's confirmation of a completion file; the reason of a ``ConfirmationUnmatched``."""

    C101 = (
        "C101",
        "the answer names a completion file that was never sent",
        "Ask ESR whose file it is. After a restore, see docs/operating.md; then acknowledge the issue.",
    )
    C102 = (
        "C102",
        "the answer repeats a reference that was never sent",
        "Ask ESR what it loaded under this reference, and have it taken back there if it is not the trust's.",
    )
    C103 = (
        "C103",
        "the answer repeats a reference that was sent, but not in the file it answers",
        "Nothing was settled by it; ask ESR for the answers to that file again.",
    )
    C104 = (
        "C104",
        "the answer names another place in the file than the record had; the record is settled nevertheless",
        "Compare one such record in ESR; if ESR took another for it, tell ESR, and send the two again.",
    )
    C105 = (
        "C105",
        "the answer names another type of record than was sent; it settles nothing",
        "Ask ESR for the answers to that file again.",
    )
    C106 = (
        "C106",
        "ESR had confirmed the record and refuses it now; the newer answer counts",
        "Look in ESR whether the achievement is there, then act on the refusal's own code.",
    )
    C107 = (
        "C107",
        "the counts of the confirmation differ from the records below it",
        "Ask ESR for the confirmation again; what has no answer stays open.",
    )
    C108 = (
        "C108",
        "the answer stands before any line that names a completion file",
        "Nothing was settled by it; ask ESR for the confirmation again.",
    )
    C109 = (
        "C109",
        "ESR says that part of the file was loaded and not which part",
        "Its records stay open; ask ESR for answers to each, or send the file's records again.",
    )
    C110 = (
        "C110",
        "ESR refuses a whole file of which it had confirmed records",
        "What was confirmed stays so; look in ESR whether these achievements are there.",
    )
    C111 = (
        "C111",
        "the answer names another person than the record with its reference; it settles nothing",
        "Ask ESR for whom it loaded the record. If a database was restored from a backup, see docs/operating.md.",
    )
