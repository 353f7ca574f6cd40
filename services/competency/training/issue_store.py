"""The queries behind the issues about mappings, recalls and missing training."""

from typing import Final

from services.competency.schema import IS_DOUBTED_LATE
from services.competency.training.mappings.catalogue_changes.store import OPEN_CHANGES
from services.competency.training.mappings.store import UNANSWERED
from services.competency.training.recalls.store import FALSE_ORIGINALS
from services.competency.training.renewal.renewal_warnings import MAX_WRITE_ATTEMPTS
from services.competency.versioning.store import BRIDGE_YAML
from shared.events import ConflictCode

MAPPING_DRAFT: Final = """
SELECT v.vpd, 1 AS number, v.at AS since, v.at AS latest
FROM competency.mapping_versions v WHERE v.vpd = ANY(CAST(:vpds AS text[])) AND v.state = 'draft'
"""

RECALL_WAITING: Final = """
SELECT r.vpd, count(*) AS number, min(r.at) AS since, min(r.at) AS latest
FROM competency.recalls r WHERE r.vpd = ANY(CAST(:vpds AS text[])) AND (SELECT true FROM competency.recalled_records e
    WHERE (e.vpd, e.state, e.number) = (r.vpd, 'waiting', r.number) LIMIT 1) GROUP BY r.vpd
"""

RECALL_ORIGINS: Final = f"""
SELECT vpd, count(*) AS number
FROM ({FALSE_ORIGINALS}) originals GROUP BY vpd
"""

UNEXPLAINED_COMPLETIONS: Final = f"""
SELECT d.vpd, d.person_id, d.decision
FROM competency.decisions d
WHERE d.vpd = ANY(CAST(:vpds AS text[])) AND {IS_DOUBTED_LATE} AND d.verdict = 'to_esr'
    AND d.decision -> 'provenance' ->> 'is_uncounted' IS DISTINCT FROM 'true'
    AND NOT EXISTS (SELECT FROM competency.recalled_records e
        WHERE (e.vpd, e.person_id, e.record ->> 'key') = (d.vpd, d.person_id, d.key) OFFSET 0)
"""

UNEXPLAINED_IN_ESR: Final = f"SELECT vpd, count(*) AS number FROM ({UNEXPLAINED_COMPLETIONS}) sent GROUP BY vpd"

MAPPING_REPLACED: Final = f"""
SELECT v.vpd, count(*) AS number, max(v.at) AS since, max(v.at) AS latest
FROM competency.mapping_versions v
WHERE v.vpd = ANY(CAST(:vpds AS text[])) AND v.state = '{UNANSWERED}' GROUP BY v.vpd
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

MAPPINGS_WITHOUT_CERTIFICATION: Final = """
SELECT s.vpd, m AS mapping
FROM competency.mapping_state s JOIN competency.listings l USING (vpd)
LEFT JOIN competency.mapping_versions v ON (v.vpd, v.version) = (s.vpd, s.version),
    jsonb_array_elements(COALESCE(v.content, s.configured) -> 'mappings') m
WHERE s.vpd = ANY(CAST(:vpds AS text[]))
    AND COALESCE(m ->> 'until' >= to_char(CAST(:day AS date), 'YYYY-MM-DD'), true)
    AND NOT l.certifications @> jsonb_build_array(jsonb_build_object('idnumber', m -> 'certification'))
    AND (m ->> 'direction' IS DISTINCT FROM 'to-esr' OR l.certifications @? '$[*] ? (@.renewal != "")')
    AND NOT (m -> 'settled' IS NOT NULL AND (m -> 'until' IS NOT NULL OR m @> '{"direction": "to-esr"}'))
    AND NOT EXISTS (SELECT FROM competency.catalogue_checks c WHERE c.vpd = s.vpd
        AND c.memory #> ARRAY['mapped', m ->> 'certification', 'was_listed'] IS NOT NULL)
"""
"""What ``mappings check`` reports as ME06, unless it is a change of the catalogue."""

CERTIFICATION_MISSING: Final = f"""
SELECT vpd, count(DISTINCT mapping ->> 'certification') AS number
FROM ({MAPPINGS_WITHOUT_CERTIFICATION}) missing GROUP BY vpd
"""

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

UPLOADS_NOT_SHOWN: Final = f"""
SELECT u.vpd, u.person_id, warned.decision
FROM competency.uploads u CROSS JOIN LATERAL (
    SELECT d.decision FROM competency.decisions d
    WHERE (d.vpd, d.person_id, d.source, d.key) = (u.vpd, u.person_id, 'esr', u.key)
        AND d.decision -> 'warnings' @> to_jsonb(CAST(:not_shown AS text)) LIMIT 1
) warned WHERE u.vpd = ANY(CAST(:vpds AS text[])) AND u.times >= {MAX_WRITE_ATTEMPTS}
"""

MISSING_IN_LMS: Final = f"SELECT vpd, count(*) AS number FROM ({UPLOADS_NOT_SHOWN}) uploads GROUP BY vpd"
