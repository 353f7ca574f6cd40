"""Previews the draft of the mappings, or rolling them back, by deriving the people concerned in a trial."""

from collections.abc import Iterator
from datetime import date

from services.competency.training.derivation.deriver import DecisionDeriver
from services.competency.training.derivation.trial import try_mappings
from services.competency.training.mappings.catalogue_changes.views import load_open_changes
from services.competency.training.mappings.commands import MappingCommands
from services.competency.training.mappings.replaced import list_replaced
from services.competency.training.mappings.rules import find_concerned
from services.competency.training.mappings.store import load_copied
from services.competency.training.mappings.validation import confirm_names, find_new_mismatches, validate_mappings
from services.competency.training.store import queue
from services.competency.training.translation.catalogue import Catalogue
from shared.common.counts import format_count
from shared.config.mappings import MappingCode
from shared.contracts.lms.effects import PLAN_NOTE, Effects
from shared.contracts.training.mappings import Preview
from shared.db.engine import Connection
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.formats.cstf import format_competence_name
from shared.network.service_client import ServiceClient


class MappingPreviewer:
    """Makes previews, and remembers what each has shown, so that applying its version approves that."""

    def __init__(
        self, work: UnitOfWorkFactory, commands: MappingCommands, deriver: DecisionDeriver, client: ServiceClient
    ) -> None:
        self._work = work
        self._commands = commands
        self._deriver = deriver
        self._client = client

    async def preview(self, vpd: str, limit: int = 0, *, is_undo: bool = False) -> Preview:
        """Return what would happen, with ``limit`` IDs for each result. Raises DecisionError if nothing would."""
        today = self._work.clock.today()
        async with self._work.trial() as trial:
            version, before, after = await self._commands.load_proposed(trial, vpd, is_undo=is_undo)
            active = await self._deriver.load_catalogue(trial, vpd, before)
            proposed = active.with_mappings(after)
            if after == before or find_new_mismatches(proposed, before):  # it can only be applied with a confirmation
                proposed = active.with_mappings(confirm_names(proposed))
            keys = await queue.find_affected(trial.connection, vpd, *find_concerned(before, proposed))
            open_changes = await load_open_changes(trial.connection, vpd, active, today)
            notes = await _describe_left_behind(trial.connection, vpd, active, proposed)
            result = await try_mappings(self._deriver, self._client, trial, vpd, proposed.mapping_set, keys)
        async with self._work.engine.begin() as connection:
            await self._commands.versions.update_version(connection, vpd, version.version, shown=result.digests)
        effects = Effects.count(result.effects, limit)
        effects.notes += [
            *notes,
            *_describe_echoes(effects, proposed, today),
            *_describe_findings(active, proposed, today),
        ]
        for code, people in sorted(result.differences.items()):
            count = format_count(people, "person", "people")
            effects.notes.append(f"The training of {count} becomes a task, because of a new difference ({code}).")
        if self._deriver.is_planning(vpd):
            effects.notes.append(PLAN_NOTE)
        return Preview(
            **dict(version),
            **dict(effects),
            people_looked_at=len(keys),
            declined=open_changes.describe_declined(proposed.mapping_set),
        )


async def _describe_left_behind(connection: Connection, vpd: str, active: Catalogue, proposed: Catalogue) -> list[str]:
    replaced = list_replaced(active, proposed)
    copied = await load_copied(connection, vpd, replaced)
    notes = []
    for mapping in replaced:
        left = mapping.list_left_behind(copied, proposed)
        if not left:
            continue
        competence_id, certification = mapping.key
        competence = format_competence_name(active.definitions[competence_id].competence_name)
        in_esr, in_lms = (sum(item.records for item in left if item.source == source) for source in ("lms", "esr"))
        notes.append(
            f"{competence}, {certification}: {format_count(in_esr, 'record')} in ESR and {in_lms:,} in the LMS were "
            "copied under this mapping, and stay. You will be asked whether it ended or was wrong. If it was wrong, "
            "a recall withdraws them."
        )
    return notes


def _describe_echoes(effects: Effects, proposed: Catalogue, today: date) -> Iterator[str]:
    """Name the other certifications that new records will give once ESR has loaded them, which no trial can reach."""
    for change in effects.changes:
        definition = proposed.definitions.get(change.competence_id)
        if change.direction != "to-esr" or not change.gain.people or definition is None:
            continue
        rows = [row for row in proposed.certifications_for(definition, today) if not row.is_winding_down]
        if others := sorted({row.certification for row in rows} - {change.certification}):
            people = format_count(change.gain.people, "person", "people")
            yield (
                f"Once ESR has loaded the passes of {change.certification}, they also certify up to {people} in "
                f"{' and '.join(others)}."
            )


def _describe_findings(active: Catalogue, proposed: Catalogue, today: date) -> Iterator[str]:
    """Name the errors, and the mappings that newly ask for more than they carry, because no effect shows those."""
    known = {finding.message for finding in validate_mappings(active, today)}
    for finding in validate_mappings(proposed, today):
        if finding.is_error or (finding.code in (MappingCode.MW03, MappingCode.MW19) and finding.message not in known):
            shown = finding.describe()
            yield f"Mapping {shown.mappings[0]} has {shown.level} {shown.code}: {shown.sentence}"
