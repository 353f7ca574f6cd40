"""Operator commands for mappings: draft, check, preview, apply and undo. Each change is audited."""

from collections.abc import Collection
from datetime import date
from typing import Any, Final

import msgspec
from sqlalchemy import Row, select

from services.competency import queue, store
from services.competency.deriver import DecisionDeriver
from services.competency.mappings import versions
from services.competency.mappings.lms_certifications import load_certifications, load_completed_idnumbers
from services.competency.mappings.preview import MappingPreviewer, changed_rows
from services.competency.mappings.proposal import build_proposal
from services.competency.mappings.successors import propose_successors
from services.competency.mappings.validation import validate_mappings
from services.competency.mappings.versions import BRIDGE_YAML, ActiveMappingVersion
from services.competency.schema import MAPPING_VERSIONS
from services.competency.translation.catalogue import Catalogue, competence_names
from shared.config.mappings import MappingSet, mappings_from_json, mappings_to_json
from shared.db.facts import FactStore
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.errors import DecisionError

INITIAL_VERSION_AUDIT: Final = ("bridge.yaml", "the mappings from bridge.yaml, before the first version was applied")
SYSTEM_ACTOR: Final = "the bridge"


class MappingCommands:
    """Shows and changes the mappings of trusts."""

    def __init__(self, work: UnitOfWorkFactory, deriver: DecisionDeriver, facts: FactStore) -> None:
        self._work = work
        self._deriver = deriver
        self._preview = MappingPreviewer(work, facts)

    async def show(self, vpd: str) -> dict[str, Any]:
        """Return the active mappings, the scheduled version and the draft."""
        async with self._work.unit() as uow:
            status = await versions.get_active(uow.connection, vpd)
            content = await self._deriver.load_mappings(uow, vpd, status.version)
            draft = await versions.get_draft(uow.connection, vpd)
        scheduled = {"version": status.next_version, "from": str(status.next_on)} if status.next_version else None
        return {
            "version": status.version,
            "in_force": mappings_to_json(content),
            "later": scheduled,
            "draft": _draft_json(draft) if draft else None,
        }

    async def get_version(self, vpd: str, number: int) -> dict[str, Any]:
        """Return a version's mapping set as JSON. Version 0 is ``bridge.yaml``. Raises DecisionError."""
        async with self._work.unit() as uow:
            return mappings_to_json(await self._deriver.load_mappings(uow, vpd, number))

    async def save_draft(self, vpd: str, mappings: MappingSet, who: str, why: str) -> dict[str, Any]:
        """Create a draft or replace its content. Nothing changes until it is applied."""
        _require_reason(who, why)
        async with self._work.unit() as uow:
            status = await versions.lock_exclusive(uow.connection, vpd)
            number = await self._write_draft(uow, vpd, status, mappings, who, why)
        return {"version": number, "mappings": len(mappings.mappings)}

    async def discard(self, vpd: str, who: str, why: str) -> dict[str, Any]:
        """Discard the draft. Raises DecisionError if there is none."""
        _require_reason(who, why)
        async with self._work.unit() as uow:
            await versions.lock_exclusive(uow.connection, vpd)
            draft = await _require_draft(uow, vpd)
            await versions.update_version(uow.connection, vpd, draft.version, state="discarded")
            await self._audit(uow, vpd, "discard", draft.version, who, why)
        return {"discarded": draft.version}

    async def check(self, vpd: str) -> dict[str, Any]:
        """Validate the draft, or the active mappings if there is no draft."""
        async with self._work.unit() as uow:
            mappings, number = await self._draft_or_active(uow, vpd)
            catalogue = await self._deriver.load_catalogue(uow, vpd, mappings)
        findings = validate_mappings(catalogue, self._work.clock.today())
        return {
            "version": number,
            "errors": sum(finding.is_error for finding in findings),
            "findings": [finding.as_json() for finding in findings],
        }

    async def list_certifications(self, vpd: str) -> list[dict[str, Any]]:
        """Return the LMS's certifications, with the competences that the draft or active version maps to each."""
        async with self._work.unit() as uow:
            mappings, _ = await self._draft_or_active(uow, vpd)
            certifications = await load_certifications(uow.connection, vpd) or {}
        return [
            msgspec.to_builtins(certification)
            | {"mapped": [row.competence_reference for row in mappings.mappings if row.certification == name]}
            for name, certification in sorted(certifications.items())
        ]

    async def get_proposal(self, vpd: str) -> dict[str, Any]:
        """Return the competences that the draft or active version leaves unmapped, each with its best match."""
        async with self._work.unit() as uow:
            mappings, number = await self._draft_or_active(uow, vpd)
            catalogue = await self._deriver.load_catalogue(uow, vpd, mappings)
            known = [] if catalogue.listed is not None else await load_completed_idnumbers(uow.connection, vpd)
            people = {
                entry["competence_id"]: entry["people"] for entry in await queue.list_unmapped(uow.connection, vpd)
            }
        return {"version": number, **build_proposal(catalogue, known, people, self._work.clock.today())}

    async def preview(self, vpd: str, limit: int) -> dict[str, Any]:
        """Return the people that applying the draft would affect, and how. Raises DecisionError if there is none."""
        async with self._work.unit() as uow:
            status = await versions.get_active(uow.connection, vpd)
            now = await self._deriver.load_mappings(uow, vpd, status.version)
            draft = await _require_draft(uow, vpd)
        changes = await self._preview.compare(vpd, now, mappings_from_json(draft.content), limit)
        return {"version": draft.version, "in_place_of": status.version, **changes}

    async def apply(self, vpd: str, who: str, why: str, day: date | None = None) -> dict[str, Any]:
        """Activate the draft today or on a later ``day``, and queue the affected people for re-derivation.

        Raises DecisionError if there is no draft, it is based on another version, or it has errors.
        """
        _require_reason(who, why)
        async with self._work.unit() as uow:
            status = await versions.lock_exclusive(uow.connection, vpd)
            draft = await _require_draft(uow, vpd)
            if draft.base != status.version or status.next_version is not None:
                raise DecisionError(
                    "another version has been applied since this draft was started. Create the draft again"
                )
            await self._require_valid(uow, vpd, mappings_from_json(draft.content))
            before = await self._snapshot_configured(uow, vpd, status)
            await versions.update_version(
                uow.connection, vpd, draft.version, state="applied", before=before, who=who, why=why, at=self._now
            )
            await self._audit(uow, vpd, "apply", draft.version, who, why)
            if day is not None and day > self._work.clock.today():
                await versions.set_active(uow.connection, vpd, ActiveMappingVersion(before, draft.version, day))
                return {"version": draft.version, "from": day.isoformat(), "people": 0}
            people = await self._activate(uow, vpd, before, draft.version)
        return {"version": draft.version, "from": self._work.clock.today().isoformat(), "people": people}

    async def undo(self, vpd: str, who: str, why: str) -> dict[str, Any]:
        """Restore the previous version or cancel a scheduled one. Raises DecisionError if there is neither."""
        _require_reason(who, why)
        async with self._work.unit() as uow:
            status = await versions.lock_exclusive(uow.connection, vpd)
            undone, people = status.next_version or status.version, 0
            if status.next_version is not None:
                await versions.set_active(uow.connection, vpd, ActiveMappingVersion(status.version))
                await versions.update_version(uow.connection, vpd, status.next_version, state="discarded")
                restored = status.version
            else:
                row = await versions.get_version(uow.connection, vpd, status.version)
                if row is None or row.before is None:
                    raise DecisionError("there is no previous version")
                restored = row.before
                people = await self._activate(uow, vpd, status.version, restored)
            await self._audit(uow, vpd, "undo", undone, who, why)
        return {"undone": undone, "version": restored, "people": people}

    async def activate_scheduled(self, vpd: str) -> None:
        """Activate the scheduled version if it is due."""
        async with self._work.unit() as uow:
            status = await versions.lock_exclusive(uow.connection, vpd)
            if status.next_version is None or status.next_on is None or status.next_on > self._work.clock.today():
                return  # another replica already activated it
            await self._activate(uow, vpd, status.version, status.next_version)
            await self._audit(uow, vpd, "begin", status.next_version, SYSTEM_ACTOR, f"scheduled for {status.next_on}")

    async def sync_configured(self, vpds: Collection[str]) -> int:
        """Store any changes to the mappings in ``bridge.yaml``. Return the number of trusts changed."""
        configured = {vpd: self._deriver.configured_mappings(vpd) for vpd in vpds}
        async with self._work.reading() as connection:
            stored = await versions.load_configured(connection, vpds)
        changed = [vpd for vpd in sorted(configured) if stored.get(vpd) != mappings_to_json(configured[vpd])]
        for vpd in changed:
            async with self._work.unit() as uow:
                status = await versions.lock_exclusive(uow.connection, vpd)
                before = await self._deriver.load_mappings(uow, vpd, BRIDGE_YAML)
                await versions.save_configured(uow.connection, vpd, configured[vpd])
                if status.version == BRIDGE_YAML:
                    await self._enqueue_affected(uow, vpd, before, configured[vpd])
        return len(changed)

    async def draft_successors(self, vpd: str) -> int:
        """Draft mappings for competences that ESR has replaced with new versions. Return the draft's number, or 0.

        This never overwrites a draft or repeats a discarded one. ``check`` still reports the new versions.
        """
        async with self._work.unit() as uow:
            status = await versions.get_active(uow.connection, vpd)
            content = await self._deriver.load_mappings(uow, vpd, status.version)
            mappings, why = propose_successors(await self._deriver.load_catalogue(uow, vpd, content))
            if not why:
                return 0
            status = await versions.lock_exclusive(uow.connection, vpd)
            if await versions.get_draft(uow.connection, vpd) or await _was_discarded(uow, vpd, mappings):
                return 0
            return await self._write_draft(uow, vpd, status, mappings, SYSTEM_ACTOR, why)

    @property
    def _now(self) -> Any:  # noqa: ANN401 - a column's value
        return self._work.clock.now()

    async def _write_draft(
        self, uow: UnitOfWork, vpd: str, status: ActiveMappingVersion, mappings: MappingSet, who: str, why: str
    ) -> int:
        draft = await versions.get_draft(uow.connection, vpd)
        if draft is None:
            number = await versions.add_version(
                uow.connection, vpd, mappings, state="draft", base=status.version, who=who, why=why, at=self._now
            )
        else:
            number = draft.version
            content = {
                "content": mappings_to_json(mappings),
                "base": status.version,
                "who": who,
                "why": why,
                "at": self._now,
            }
            await versions.update_version(uow.connection, vpd, number, **content)
        await self._audit(uow, vpd, "draft", number, who, why)
        return number

    async def _draft_or_active(self, uow: UnitOfWork, vpd: str) -> tuple[MappingSet, int]:
        draft = await versions.get_draft(uow.connection, vpd)
        if draft is not None:
            return mappings_from_json(draft.content), draft.version
        status = await versions.get_active(uow.connection, vpd)
        return await self._deriver.load_mappings(uow, vpd, status.version), status.version

    async def _require_valid(self, uow: UnitOfWork, vpd: str, mappings: MappingSet) -> None:
        findings = validate_mappings(await self._deriver.load_catalogue(uow, vpd, mappings), self._work.clock.today())
        errors = [finding for finding in findings if finding.is_error]
        if errors:
            raise DecisionError(
                f"the draft has errors ({len(errors)}). The first is {errors[0].code} {errors[0].message}"
            )

    async def _snapshot_configured(self, uow: UnitOfWork, vpd: str, status: ActiveMappingVersion) -> int:
        """Store the ``bridge.yaml`` mappings as the first version so that undo can restore them. Return its number."""
        if status.version != BRIDGE_YAML:
            return status.version
        mappings, (who, why) = await self._deriver.load_mappings(uow, vpd, BRIDGE_YAML), INITIAL_VERSION_AUDIT
        number = await versions.add_version(
            uow.connection, vpd, mappings, state="applied", base=BRIDGE_YAML, who=who, why=why, at=self._now
        )
        await self._audit(uow, vpd, "apply", number, who, why)
        await versions.set_active(uow.connection, vpd, ActiveMappingVersion(number))
        return number

    async def _activate(self, uow: UnitOfWork, vpd: str, old: int, new: int) -> int:
        """Replace one active version with another. Return the number of people queued for re-derivation."""
        before, after = (
            await self._deriver.load_mappings(uow, vpd, old),
            await self._deriver.load_mappings(uow, vpd, new),
        )
        await versions.set_active(uow.connection, vpd, ActiveMappingVersion(new))
        return await self._enqueue_affected(uow, vpd, before, after)

    async def _enqueue_affected(self, uow: UnitOfWork, vpd: str, before: MappingSet, after: MappingSet) -> int:
        """Queue the people affected by a change of mappings. Return the trust's queue length."""
        rows = changed_rows(before, after)
        names = competence_names(rows, Catalogue(await store.load_definitions(uow.connection, vpd), after))
        return await queue.enqueue(uow.connection, vpd, names, sorted({row.certification for row in rows}))

    async def _audit(self, uow: UnitOfWork, vpd: str, action: str, number: int, who: str, why: str) -> None:
        await versions.record_action(uow.connection, vpd, action, number, who, why, self._now)


async def _require_draft(uow: UnitOfWork, vpd: str) -> Row[Any]:
    draft = await versions.get_draft(uow.connection, vpd)
    if draft is None:
        raise DecisionError("there are no draft mappings")
    return draft


async def _was_discarded(uow: UnitOfWork, vpd: str, mappings: MappingSet) -> bool:
    condition = (MAPPING_VERSIONS.c.vpd == vpd) & (MAPPING_VERSIONS.c.state == "discarded")
    contents = await uow.connection.scalars(select(MAPPING_VERSIONS.c.content).where(condition))
    return mappings_to_json(mappings) in list(contents)


def _draft_json(row: Row[Any]) -> dict[str, Any]:
    at = row.at.isoformat(timespec="seconds")
    return {"version": row.version, "who": row.who, "why": row.why, "at": at, "content": row.content}


def _require_reason(who: str, why: str) -> None:
    if not who.strip() or not why.strip():
        raise DecisionError("a name and a reason are required")
