"""SQL fragments that interpret a row of ``deliveries``, including one that an earlier release stored."""

from typing import Final

IS_LIVE: Final = (
    "({row}.state IN ('wanted', 'refused') OR {row}.state = 'delivered' "
    "AND ({row}.code = '' OR {row}.ended = '' AND ({row}.code <> 'cannot-withdraw' OR {row}.retired <> '[]')))"
)
"""Condition: the LMS should hold the row's content.

A refused withdrawal is also ``delivered``, but has a code. So has a row that an earlier release sent to the sandbox.
"""

UNWANTED_COPIES: Final = """CASE WHEN d.state = 'withdrawn' OR d.retired = '[]'
    THEN COALESCE(NULLIF(d.written, '[]'), jsonb_build_array(jsonb_build_object(
        'certification', CASE WHEN d.kind = 'certification' THEN COALESCE(d.content->>'certification', '') ELSE '' END,
        'completed_on', COALESCE(d.content->>'achieved_on', ''))))
    ELSE (SELECT COALESCE(jsonb_agg(c), '[]') FROM jsonb_array_elements(d.written) c
        WHERE d.retired @> jsonb_build_array(c)) END"""
"""The copies that row ``d`` has left in the LMS, if it meets ``schema.UNWANTED_IN_LMS``."""
