"""Give provenance to the decisions of release 0.1, which recorded none. Without it, a copy could return to ESR.

Nothing inferred here is part of a decision's content, so nothing is published again.
"""

# ruff: noqa: S608 - statements are built from constants

import json
from typing import Any

import sqlalchemy as sa
from alembic import op

revision = "competency_0037"
down_revision = "competency_0036"
branch_labels = None
depends_on = None

Json = dict[str, Any]

PEOPLE_PER_PAGE = 500
EVIDENCE_CODES = ("unmapped", "not_accepted", "run_out", "window_open")

LACKS_PROVENANCE = "d.decision ->> 'achieved_on' <> '' AND COALESCE(d.decision -> 'provenance', '{}') = '{}'"

PEOPLE = sa.text(f"SELECT DISTINCT vpd, person_id FROM competency.decisions d WHERE {LACKS_PROVENANCE} ORDER BY 1, 2")

DECISIONS = sa.text(f"""
SELECT d.vpd, d.person_id, COALESCE(p.state, '') AS state, COALESCE(p.hire_date, '') AS hire_date,
    CAST(d.decision AS text) AS decision, COALESCE((
        SELECT left(f.data ->> 'last_update', 10)
        FROM competency.facts f LEFT JOIN competency.deletions x USING (vpd, entity, key)
        WHERE (f.vpd, f.entity, f.key, f.owner) = (d.vpd, 'competency_element', split_part(d.key, '|', 1), d.person_id)
            AND (x.vpd IS NULL OR (x.file_no, x.line) < (f.file_no, f.line)) LIMIT 1), '') AS saved_on
FROM unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[])) AS t(vpd, person_id)
JOIN competency.decisions d USING (vpd, person_id) LEFT JOIN competency.people p USING (vpd, person_id)
WHERE {LACKS_PROVENANCE} ORDER BY d.source, d.key
""")

SAVE = sa.text("""
UPDATE competency.decisions d SET decision = jsonb_set(d.decision, '{provenance}', t.provenance)
FROM jsonb_to_recordset(CAST(CAST(:rows AS text) AS jsonb))
    AS t(vpd text, person_id text, source text, key text, provenance jsonb)
WHERE (d.vpd, d.person_id, d.source, d.key) = (t.vpd, t.person_id, t.source, t.key)
""")


def upgrade() -> None:
    connection = op.get_bind()
    people = connection.execute(PEOPLE).all()
    for start in range(0, len(people), PEOPLE_PER_PAGE):
        page = people[start : start + PEOPLE_PER_PAGE]
        keys = {"vpd": [row.vpd for row in page], "person_id": [row.person_id for row in page]}
        by_person: dict[tuple[str, str], list[Json]] = {}
        for row in connection.execute(DECISIONS, keys):
            decision = json.loads(row.decision) | {"vpd": row.vpd, "person_id": row.person_id}
            if decision["source"] == "esr":
                decision["provenance"] = _infer_for_achievement(decision, row.state, row.hire_date, row.saved_on)
            else:
                decision["provenance"] = _infer_for_completion(decision)
            by_person.setdefault((row.vpd, row.person_id), []).append(decision)
        for decisions in by_person.values():
            _adopt_orphaned_copies(decisions)
        inferred = [decision for decisions in by_person.values() for decision in decisions]
        connection.execute(SAVE, {"rows": json.dumps(inferred)})


def downgrade() -> None:
    """The provenance stays."""


def _infer_for_achievement(decision: Json, state: str, hire_date: str, saved_on: str) -> Json:
    """Infer an achievement's copy and its basis of acceptance.

    A removed decision has lost its verdict, but its other fields still show what it was.
    """
    why, certification = decision.get("why", ""), decision["certification"]
    is_certification = bool(certification) and not why and not decision["completed_at"]
    provenance: Json = {}
    if is_certification or why in EVIDENCE_CODES:
        name = certification if is_certification else ""
        provenance["copies"] = [[name, decision["achieved_on"], decision["competence_id"], decision["expires_on"]]]
    file_no = decision["version"]["file_no"]
    if state != "applicant":
        provenance["basis"] = [file_no, saved_on, hire_date, False]
    elif certification:  # accepted with no regard to age, and it stays so
        provenance |= {"basis": [-1, "", "", True], "arrived_in": file_no}
    return provenance


def _infer_for_completion(decision: Json) -> Json:
    """Infer whether a completion is the LMS's own or a copy.

    Only a completion that was sent, or recognised as a copy, is known to be one or the other.
    """
    why = decision.get("why", "")
    is_withdrawn = decision["verdict"] == "removed" and bool(decision["competence_id"]) and not why
    if not (decision["verdict"] == "to_esr" or is_withdrawn or why == "brought"):
        return {}
    account, separator, rest = decision["key"].partition(f"|{decision['certification']}|")
    key = f"{account}{separator}{rest.partition('|')[0]}"
    return {"is_copy": why == "brought", "identity": key, "completion": key, "day": decision["achieved_on"]}


def _adopt_orphaned_copies(decisions: list[Json]) -> None:
    """Give a known copy whose day no achievement has any more to the one that was probably corrected."""
    copied = {(name, day) for item in decisions for name, day, *_ in item["provenance"].get("copies", ())}
    achievements = [item for item in decisions if item["source"] == "esr"]
    standing = [item for item in achievements if item["verdict"] not in ("removed", "mirror")]
    for orphan in [item for item in decisions if item.get("why") == "brought"]:
        name, day = orphan["certification"], orphan["achieved_on"]
        candidates = [item for item in standing if item["certification"] == name]
        if candidates and (name, day) not in copied:
            owner = max(candidates, key=lambda item: item["achieved_on"])
            copy = [name, day, owner["competence_id"], orphan["expires_on"]]
            owner["provenance"].setdefault("copies", []).append(copy)
            copied.add((name, day))
