"""The kinds of issue about ESR's files."""

from datetime import timedelta
from typing import Final

from shared.contracts.attention.declaration import (
    Alert,
    Category,
    Cover,
    Declaration,
    NextCommand,
    Owner,
    Topic,
)

CUT_OFF_CODES: Final = ("F013", "F025", "L010")
"""The codes of files that did not arrive whole. No change to a profile can make them readable."""

_FETCH_AGAIN: Final = "It is cut off. Fetch it again, and put it into the same folder."

FILE_LATE: Final = Declaration(
    "file-late",
    meaning="an expected file has not arrived",
    advice="Ask the ESR service desk for the file.",
    page="files",
    command=NextCommand("files alarms"),
    category=Category.TASK,
    owner=Owner.ESR,
    category_by_code={"missed-night": Category.INCIDENT},
    covered_by=Cover("feed-silent"),
    alert=Alert("FileLate", after="5m"),
    topic=Topic.FILES,
    runbook="""
    An expected file had not arrived by `calendar.latest`. Check `esrbridge files alarms TARGET` and the connection,
    then ask ESR's service desk for the file. If the day was a bank holiday, correct
    [the calendar](reference/calendar.md), which ends the issue.
    """,
)

FEED_SILENT: Final = Declaration(
    "feed-silent",
    meaning="no files have arrived from ESR for several days",
    advice="Check that the bridge can access the ESR files, then contact the ESR service desk.",
    page="files",
    command=NextCommand("files alarms"),
    category=Category.INCIDENT,
    alert=Alert("FeedSilent", after="5m", critical=True),
    topic=Topic.FILES,
    runbook="""
    ESR has sent nothing for `calendar.silent_after_days`. Test the connection with `esrbridge doctor TARGET`, then
    contact ESR's service desk. The backlog is applied in order when it arrives.
    """,
)

RELEASE_EFFECTS: Final = {
    "F006": "data in the missing file will be lost until ESR sends it again",
    "F008": "changes between the 2 files will be lost until ESR sends them again",
    "F016": "changes will be applied to people who have not been in a full file yet",
    "F017": "the file will be applied and replace data from earlier full files",
    "F018": "people missing from the file will become leavers, within the usual limits",
    "F023": "staff who are not in it lose their posts, and the others get exactly what it says",
    "F024": "the stored records will be corrected, and the LMS will follow within the usual limits",
}
"""The codes with which a held file can be approved, and what that does."""

FILE_HELD: Final = Declaration(
    "file-held",
    meaning="a file is on hold and has not been applied",
    advice="Read why it is held. Then release or discard it, or get the missing or complete file.",
    advice_by_code={
        **dict.fromkeys(
            ("F006", "F008"),
            "Ask ESR for the missing file before it, and put that into from-esr. If ESR no longer has it, request a "
            "full file.",
        ),
        "F016": "No full file has come yet. Request one, and this file follows it.",
        "F017": "More full files came than agreed. Release the newest, and discard the others.",
        "F018": "It leaves out many people. Ask ESR whether it is complete, and release it if so. If it is not, "
        "discard it and request another.",
    },
    notify_after=timedelta(hours=1),
    page="files",
    command=NextCommand("files list"),
    needs_decision=True,
    category=Category.INCIDENT,
    owner=Owner.ESR,
    category_by_code={"F023": Category.TASK, "F024": Category.TASK},
    alert=Alert("FileHeld", after="2h", by_code=True),
    topic=Topic.FILES,
    runbook="""
    A valid file is on hold, and later files wait behind it. Find its code:

    ```sh
    esrbridge files list TARGET
    esrbridge files show TARGET NAME
    ```

    * **F006 or F008:** an earlier file is missing. Ask ESR for it and put it into the trust's `from-esr`. If ESR no
      longer has it, request a full file, which overtakes the held ones. Release the file only if ESR confirms that
      there never was an earlier one, because the missing changes are lost.
    * **F016:** changes came before the first full file. Wait for one, or request it.
    * **F017:** more full files came than agreed. Release the newest and discard the others.
    * **F023:** a [staff list](reference/staff-lists.md#what-needs-attention) seems cut off or filtered. Send a whole
      one, or release it.
    * **F024:** the profile has changed, and this is [a correction](connecting/your-esr.md#correct-a-profile) of what
      the earlier one misread. No file waits behind it. Check what it changes, and release it if the profile is right
      now.
    * **F018:** a full file leaves out too many people. `esrbridge files missing` and the file's page list them. Ask
      ESR or HR whether it is complete. If so, release it: those people then become leavers. If not, discard it and
      request another.

    ```sh
    esrbridge approvals show TARGET file-NAME
    esrbridge approvals approve TARGET file-NAME --checksum CHECKSUM --why REASON
    esrbridge files discard TARGET NAME --why REASON
    esrbridge files request TARGET --why REASON
    esrbridge files requests TARGET
    ```

    A request must reach ESR before the end of its next window.
    """,
    escalation=Alert(
        "FilesHeldForADay",
        after="5m",
        critical=True,
        query=(
            'max by (vpd) (esrbridge_attention_seconds{what="file-held"} '
            "unless on (vpd, what, code) esrbridge_attention_acknowledged) > 86400"
        ),
        summary="a file has been on hold for a day and may be blocking later files",
        runbook="""
        A file has been on hold for a day, so the LMS is falling behind ESR. Follow [FileHeld](#fileheld) now.
        """,
    ),
)

FILE_QUARANTINED: Final = Declaration(
    "file-quarantined",
    meaning="a file was rejected and has been quarantined",
    advice="`esrbridge files list` says what is wrong. If the profile is wrong, correct it and recheck the file. "
    "Otherwise ask its sender for a corrected file.",
    advice_by_code={
        **dict.fromkeys(CUT_OFF_CODES, _FETCH_AGAIN),
        "L010": f"{_FETCH_AGAIN} If you send its rows in a new export instead, discard this one afterwards.",
        "F001": "Ask its sender for it under its original name, and discard this one. A staff list belongs in "
        "from-posts.",
        "F014": "Another file of this name has been applied. If this is the right one, request a full file. Otherwise "
        "acknowledge the incident.",
        "F015": "It came after newer files, so it cannot be applied. Request a full file.",
        "F022": "Set `posts.source` in bridge.yaml, run `esrbridge check`, and choose the columns with "
        "`esrbridge people staff-list columns`. If ESR's feed already has the posts, discard the list instead.",
    },
    page="files",
    command=NextCommand("files list"),
    category=Category.INCIDENT,
    owner=Owner.ESR,
    category_by_code={"F022": Category.TASK},
    alert=Alert("FileRefused", after="5m", by_code=True),
    topic=Topic.FILES,
    runbook="""
    A file was rejected as a whole. `esrbridge files show TARGET NAME` gives the code and line.

    * **F013, F025 or L010:** it is cut off. Fetch it again, or ask its sender for it, and put it into the same folder.
      Do not discard it, because its changes would be missing.
    * **F015:** it came after newer files, so it cannot be applied. Request a full file.
    * **[Any other code](reference/codes.md):** if the profile is wrong, correct it and run
      `esrbridge files recheck TARGET NAME --why REASON`. Otherwise ask the sender for a corrected file.

    The issue ends with a valid file of the same name, a later full file, or `files discard`. An export of
    completions counts as the replacement only if it comes within 12 hours and has at least as many rows, or if it is
    the whole of one that was cut off. Otherwise send the missing rows, then discard the file.
    """,
)

FILE_STUCK: Final = Declaration(
    "file-stuck",
    meaning="a file has made no progress for an hour",
    advice="Check whether the services are waiting for anything. If they are not, resync the trust.",
    page="files",
    command=NextCommand("files list"),
    category=Category.INCIDENT,
    alert=Alert("FileStuck", after="10m", critical=True),
    topic=Topic.FILES,
    runbook="""
    A file has made no progress for an hour. Check each service's `/health/ready` and fix what it is waiting for. If
    none is waiting, messages were lost, so [resync the trust](hosting/recovery.md#after-a-lost-broker).
    """,
)

FILE_LOST: Final = Declaration(
    "file-lost",
    meaning="a file was lost from the archive before it was fully read",
    advice="Ask the sender for the same file, then put it in its folder.",
    page="files",
    command=NextCommand("files list"),
    category=Category.INCIDENT,
    alert=Alert("FileLost", after="5m"),
    topic=Topic.FILES,
    runbook="""
    A file vanished from the archive before it was fully read. `esrbridge files list TARGET` shows it with F019. Ask
    its sender for the same file and put it into its folder, or have an HTTP batch posted again.
    """,
)

POSTS_STALE: Final = Declaration(
    "posts-stale",
    meaning="no staff list or GO file has been applied lately, so wards and managers may be out of date",
    advice="Deliver a new one. If you have, check why it was not applied.",
    category=Category.TASK,
    owner=Owner.ESR,
    alert=Alert("PostsStale"),
    page="staff-list",
    command=NextCommand("people staff-list status"),
    topic=Topic.FILES,
    runbook="""
    Nothing from the [source of posts](connecting/staff-list.md) has been applied for `posts.stale_after_days`. Everyone
    keeps their last posts, and starters have none. Put a new file in `from-posts`, or restart the job that exports it.
    """,
)

PROFILE_INCOMPLETE: Final = Declaration(
    "profile-incomplete",
    meaning="the trust's ESR profile is invalid or lacks something, so files are not being read or written",
    advice="Run `esrbridge check` and fix the errors it lists.",
    page="settings",
    category=Category.INCIDENT,
    alert=Alert("ProfileIncomplete", after="5m", critical=True),
    topic=Topic.FILES,
    runbook="""
    The bridge cannot do all its work with the trust's [profile](connecting/your-esr.md). Run `esrbridge check PATH`,
    which names what is missing. Waiting files and completions go on once it is corrected.
    """,
)

RECORD_TYPE_UNKNOWN: Final = Declaration(
    "record-type-unknown",
    meaning="files from ESR have a record type that the profile does not know, so its lines are not loaded",
    advice="Add the record type to the profile, or list it under `kinds_records.ignore_silently`.",
    page="files",
    command=NextCommand("files list"),
    category=Category.TASK,
    owner=Owner.ESR,
    alert=Alert("RecordTypeUnknown", by_code=True),
    topic=Topic.FILES,
    runbook="""
    The code is the record type. Ask ESR's team what it means, and then describe it in the
    [profile](connecting/your-esr.md#correct-a-profile) or list it under `kinds_records.ignore_silently`. The bridge
    then reads the archived files again, so the lines that it skipped are not lost.
    """,
)

FULL_FILE_NEEDED: Final = Declaration(
    "full-file-needed",
    meaning="a full file is needed, after a missing file or a new profile, or for people whose details are missing",
    advice="Request a full file from ESR.",
    page="full-file",
    command=NextCommand("files request", "--why REASON"),
    category=Category.TASK,
    owner=Owner.ESR,
    covered_by=Cover("file-quarantined", ("F015",)),
    alert=Alert("FullFileNeeded"),
    topic=Topic.FILES,
    runbook="""
    An ESR file was discarded or skipped, so its changes are missing. With the code `moved-into-scope`, people
    [whose details were not stored](reference/data-protection.md#people-out-of-scope) now need accounts. With
    `returned-after-erasure`, an [erased person is back](reference/data-protection.md#someone-comes-back) without their
    training. With `profile-changed`, the archive has no full file to
    [read again](connecting/your-esr.md#correct-a-profile). Run `esrbridge files request TARGET --why REASON`. For a
    discarded file or a profile, the issue returns if the full file is two days late; for people, it stays until the
    file has come.
    """,
)
