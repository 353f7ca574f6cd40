"""The queries behind the issues about mappings, recalls and missing training."""

from typing import Final

from services.competency.schema import IS_DOUBTED_LATE
from services.competency.training.mappings.catalogue_changes.store import OPEN_CHANGES
from services.competency.training.mappings.store import UNANSWERED
from services.competency.training.recalls.store import FALSE_ORIGINALS
from services.competency.training.renewal.renewal_warnings import MAX_WRITE_ATTEMPTS
from services.competency.versioning.store import BRIDGE_YAML
from shared.events import ConflictCode
from shared.platform.task_causes import ALL_PEOPLE, select_items

_DECISIONS: Final = select_items(
    subject="COALESCE(NULLIF(decision->>'competence_name', ''), decision->>'certification')",
    detail="'achieved on ' || (decision->>'achieved_on')",
)
_ORIGINALS: Final = select_items(
    subject="certification",
    detail="concat('achieved on ', day, ', entered in ', CASE source WHEN 'esr' THEN 'ESR' ELSE 'the LMS' END)",
)
_WAITING: Final = select_items(subject="record->>'certification'", detail="'achieved on ' || (record->>'day')")
_REPLACED: Final = select_items(person_id="''", subject="content #>> '{mappings,0,certification}'")
_MISSING: Final = select_items(
    person_id="''",
    subject="m->>'certification'",
    detail="'the LMS has nothing with the ID number ' || (m->>'certification')",
)

MAPPING_DRAFT: Final = """
SELECT vpd, at AS since, 'draft-mappings' AS hold FROM competency.mapping_versions WHERE state = 'draft'
"""

RECALL_WAITING: Final = f"""
SELECT vpd, {ALL_PEOPLE}, {_WAITING}, concat(number) AS subject, 'recalls/' || number AS page,
    'recall-' || number AS hold,
    (SELECT r.at FROM competency.recalls r WHERE (r.vpd, r.number) = (e.vpd, e.number)) AS since
FROM competency.recalled_records e WHERE state = 'waiting' GROUP BY vpd, e.number
"""

RECALL_ORIGINS: Final = f"SELECT vpd, {ALL_PEOPLE}, {_ORIGINALS} FROM ({FALSE_ORIGINALS}) originals GROUP BY vpd"

UNEXPLAINED_IN_ESR: Final = f"""
SELECT vpd, {ALL_PEOPLE}, {_DECISIONS} FROM competency.decisions d
WHERE {IS_DOUBTED_LATE} AND d.verdict = 'to_esr'
    AND d.decision -> 'provenance' ->> 'is_uncounted' IS DISTINCT FROM 'true'
    AND NOT EXISTS (SELECT FROM competency.recalled_records e
        WHERE (e.vpd, e.person_id, e.record ->> 'key') = (d.vpd, d.person_id, d.key) OFFSET 0)
GROUP BY vpd
"""

MAPPING_REPLACED: Final = f"""
SELECT vpd, count(*) AS number, max(at) AS since, {_REPLACED}
FROM competency.mapping_versions WHERE state = '{UNANSWERED}' GROUP BY vpd
"""

NOTHING_MAPPED: Final = f"""
SELECT t.vpd, 1 AS number
FROM unnest(CAST(:vpds AS text[])) AS t(vpd)
LEFT JOIN competency.mapping_state s ON s.vpd = t.vpd
LEFT JOIN competency.mapping_versions v ON (v.vpd, v.version) = (s.vpd, s.version)
WHERE CASE WHEN COALESCE(s.version, {BRIDGE_YAML}) = {BRIDGE_YAML} THEN t.vpd <> ALL(CAST(:configured AS text[]))
    ELSE COALESCE(jsonb_array_length(v.content -> 'mappings'), 0) = 0 END
    AND (SELECT true FROM competency.decisions d
        WHERE d.vpd = t.vpd AND d.verdict IN ('evidence', 'unmapped') LIMIT 1)
"""
"""A trust that only syncs people needs no mappings, so this waits until training has arrived."""

CATALOGUE_CHANGED: Final = f"SELECT vpd, count(DISTINCT change) AS number FROM ({OPEN_CHANGES}) changes GROUP BY vpd"

CERTIFICATION_MISSING: Final = f"""
SELECT s.vpd, count(DISTINCT m ->> 'certification') AS number, {_MISSING}, 'mappings' AS page
FROM competency.mapping_state s JOIN competency.listings l USING (vpd)
LEFT JOIN competency.mapping_versions v ON (v.vpd, v.version) = (s.vpd, s.version),
    jsonb_array_elements(COALESCE(v.content, s.configured) -> 'mappings') m
WHERE COALESCE(m ->> 'until' >= to_char(CAST(:day AS date), 'YYYY-MM-DD'), true)
    AND NOT l.certifications @> jsonb_build_array(jsonb_build_object('idnumber', m -> 'certification'))
    AND (m ->> 'direction' IS DISTINCT FROM 'to-esr' OR l.certifications @? '$[*] ? (@.renewal != "")')
    AND NOT (m -> 'settled' IS NOT NULL AND (m -> 'until' IS NOT NULL OR m @> '{{"direction": "to-esr"}}'))
    AND NOT EXISTS (SELECT FROM competency.catalogue_checks c WHERE c.vpd = s.vpd
        AND c.memory #> ARRAY['mapped', m ->> 'certification', 'was_listed'] IS NOT NULL)
GROUP BY s.vpd
"""
"""What ``mappings check`` reports as ME06, unless it is a change of the catalogue."""

MISSING_IN_ESR: Final = f"""
SELECT t.vpd, count(*) AS number
FROM unnest(CAST(:vpds AS text[])) AS t(vpd) CROSS JOIN LATERAL (
    SELECT max(c.file_no) AS file_no FROM competency.comparisons c WHERE c.vpd = t.vpd AND c.compared_at IS NOT NULL
) newest JOIN competency.differences d ON (d.vpd, d.file_no) = (t.vpd, newest.file_no)
WHERE d.difference = 'missing' AND (SELECT k.verdict = 'to_esr'
            AND k.decision #>> '{{provenance,conflict,0}}' IS DISTINCT FROM '{ConflictCode.CHANGED_IN_ESR}'
        FROM competency.decisions k
        WHERE (k.vpd, k.person_id, k.source, k.key) = (d.vpd, d.person_id, 'lms', d.key))
    AND NOT EXISTS (SELECT FROM competency.decisions k
        WHERE (k.vpd, k.person_id, k.source) = (d.vpd, d.person_id, 'esr')
        AND k.verdict <> 'removed' AND CAST(k.decision -> 'version' ->> 'file_no' AS bigint) > d.file_no
        AND (k.decision ->> 'competence_id', k.decision ->> 'achieved_on') = (d.competence_id, d.achieved_on) OFFSET 0)
GROUP BY t.vpd
"""
"""One ends when the LMS removes the completion or a later file brings it, because another full file may never come.

If the omission counted as a deletion, the task ``differences`` asks instead.
"""

MISSING_IN_LMS: Final = f"""
SELECT vpd, {ALL_PEOPLE}, {_DECISIONS}
FROM competency.uploads u CROSS JOIN LATERAL (
    SELECT d.decision FROM competency.decisions d
    WHERE (d.vpd, d.person_id, d.source, d.key) = (u.vpd, u.person_id, 'esr', u.key)
        AND d.decision -> 'warnings' @> to_jsonb(CAST(:not_shown AS text)) LIMIT 1
) warned WHERE u.times >= {MAX_WRITE_ATTEMPTS} GROUP BY vpd
"""
