"""Operator commands for requirements: check, preview and pick lists, on top of the commands for versions."""

import asyncio
from datetime import date, datetime
from functools import partial
from uuid import uuid4

from services.competency.reporting.compliance.loading import build_requirements, load_started
from services.competency.reporting.compliance.requirement_versions import load_version
from services.competency.reporting.compliance.store.individuals import load_expiries, load_individuals
from services.competency.reporting.compliance.store.staff import load_organisations
from services.competency.reporting.requirement_changes import store as watch
from services.competency.reporting.requirement_editing.checks import (
    count_esr_requirements,
    find_warnings,
    measure_rules,
)
from services.competency.reporting.requirement_editing.choices import list_choices
from services.competency.reporting.requirement_editing.population import Population
from services.competency.reporting.requirement_editing.preview import RequirementComparison, compare_requirements
from services.competency.reporting.requirement_editing.rules import build_layout, describe_rule
from services.competency.reporting.requirements.requirements import Requirements, list_limits
from services.competency.reporting.requirements.rule_warnings import RuleWarning
from services.competency.reporting.requirements.staff import Individual
from services.competency.reporting.statistics.notes import describe_source
from services.competency.training.store.definitions import load_definitions
from services.competency.versioning.commands import VersionCommands
from services.competency.versioning.edits import Layout
from services.competency.versioning.state import VersionState, Wording
from services.competency.versioning.store import BRIDGE_YAML, REQUIREMENTS
from shared.common.json_types import Json
from shared.config import BridgeConfig
from shared.config.compliance import ComplianceSettings, RequirementSet
from shared.config.requirements import RequirementCode, requirements_from_json
from shared.contracts.attention.issues import ACCEPTABLE_KINDS, IssueKind
from shared.contracts.reporting import requirements as contract
from shared.contracts.training.versions import AppliedVersion
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.errors import DecisionError
from shared.events import AssignmentsRequested
from shared.events.terms import NO_CAUSE


class RequirementCommands(VersionCommands[RequirementSet]):
    """Shows and changes the requirements of trusts. Reports read the active version, so nothing is re-derived."""

    noun = "requirements"
    versions = REQUIREMENTS

    def __init__(self, work: UnitOfWorkFactory, config: BridgeConfig) -> None:
        super().__init__(work)
        self._config = config

    async def apply(
        self,
        vpd: str,
        who: str,
        why: str,
        day: date | None = None,
        checksum: str | None = None,
        *,
        confirmed: bool = False,
        overrule: bool = False,
    ) -> AppliedVersion:
        """Apply the draft. For a later day, the people affected are those of today."""
        is_later = day is not None and day > self._work.clock.today()
        affected = {"people": (await self.preview(vpd)).people} if is_later else {}
        applied = await super().apply(vpd, who, why, day, checksum, confirmed=confirmed, overrule=overrule)
        return applied.model_copy(update=affected)

    async def check(self, vpd: str, number: int | None = None) -> contract.RequirementCheck:
        """Return each rule's effect and the warnings, for a version. By default the draft, or else the active one."""
        async with self._work.unit() as uow:
            content, number = await self._load_shown(uow, vpd, number)
            requirements = await self._build(uow, vpd, content)
            individuals = await load_individuals(uow.connection, vpd)
            is_active = number == (await self.versions.get_active(uow.connection, vpd)).version
            configured = await self._load(uow, vpd, BRIDGE_YAML)
            findings = await watch.load_findings(uow.connection, vpd)
        report = await asyncio.to_thread(_check, number, requirements, individuals)
        if is_active and _has_own_requirements(configured) and configured.to_json() != requirements.settings.to_json():
            message = f"The requirements in bridge.yaml are not used, because version {number} is active."
            report.warnings.append(_describe_warning(RuleWarning(RequirementCode.QW10, message)))
        for finding in findings:
            if finding.kind in ACCEPTABLE_KINDS:
                message = finding.message if is_active else f"In the active version: {finding.message}"
                report.warnings.append(_describe_warning(RuleWarning(RequirementCode.QW13, message)))
        return report

    async def accept(self, vpd: str, kind: IssueKind | None, latest: datetime | None) -> int:
        """Accept the changes of one kind or of all, and return their number. Raises DecisionError."""
        kinds = [other for other in ACCEPTABLE_KINDS if kind in (None, other)]
        async with self._work.engine.begin() as connection:
            accepted = await watch.accept_findings(connection, vpd, kinds, latest or self._work.clock.now())
        if not accepted:
            raise DecisionError("no such change to the requirements waits to be accepted")
        return accepted

    async def list_choices(self, vpd: str) -> contract.RequirementChoices:
        """Return the pick lists, with the subjects of the draft or else of the active version."""
        async with self._work.unit() as uow:
            content, _ = await self._load_shown(uow, vpd)
            requirements = await self._build(uow, vpd, content)
            individuals = await load_individuals(uow.connection, vpd)
        return await asyncio.to_thread(
            lambda: list_choices(requirements, Population(individuals, requirements.expander))
        )

    async def preview(self, vpd: str, *, is_undo: bool = False) -> contract.RequirementPreview:
        """Return how the draft, or rolling back, would change what people need. Raises DecisionError."""
        async with self._work.unit() as uow:
            version, before, after = await self.load_proposed(uow, vpd, is_undo=is_undo)
            changes = await self._compare(uow, vpd, before, after)
        return contract.RequirementPreview(**dict(version), **changes._asdict())

    async def _load(self, uow: UnitOfWork, vpd: str, number: int) -> RequirementSet:
        return await load_version(uow.connection, vpd, self._config, number)

    def _to_json(self, content: RequirementSet) -> Json:
        return content.to_json()

    def _from_json(self, document: Json) -> RequirementSet:
        return requirements_from_json(document)

    def _get_layout(self, vpd: str) -> Layout:
        return build_layout(self._with_framework(vpd, RequirementSet()))

    async def _load_wording(self, uow: UnitOfWork, vpd: str) -> Wording:
        framework = self._with_framework(vpd, (await self._load_shown(uow, vpd))[0]).framework
        definitions = await load_definitions(uow.connection, vpd, framework)
        titles = framework.titles | {key: definition.competence_name for key, definition in definitions.items()}
        tree = await load_organisations(uow.connection, vpd)
        return partial(describe_rule, titles, {key: tree.name(key) for key in tree.ids})

    async def _on_activated(self, uow: UnitOfWork, vpd: str, before: RequirementSet, after: RequirementSet) -> int:
        _request_read_if_chosen(uow, vpd, before, after)
        return (await self._compare(uow, vpd, before, after)).people

    async def _write_draft(
        self, uow: UnitOfWork, vpd: str, state: VersionState, content: RequirementSet, who: str, why: str
    ) -> int:
        if message := self._with_framework(vpd, content).describe_unknown_subject():
            raise DecisionError(f"the requirements are not valid: {message}")
        _request_read_if_chosen(uow, vpd, self._from_json(state.editable), content)
        return await super()._write_draft(uow, vpd, state, content, who, why)

    def _with_framework(self, vpd: str, content: RequirementSet) -> ComplianceSettings:
        trust = self._config.trust(vpd)
        framework = trust.compliance.loaded_framework if trust else None
        return ComplianceSettings(loaded_framework=framework).with_requirements(content)

    async def _build(self, uow: UnitOfWork, vpd: str, content: RequirementSet) -> Requirements:
        settings = self._with_framework(vpd, content)
        return await build_requirements(uow.connection, vpd, settings, self._work.clock.today())

    async def _compare(
        self, uow: UnitOfWork, vpd: str, before: RequirementSet, after: RequirementSet
    ) -> RequirementComparison:
        old, new = await self._build(uow, vpd, before), await self._build(uow, vpd, after)
        today = self._work.clock.today()
        people = await load_started(uow.connection, vpd, today, details=False)
        limits = {*list_limits(old.variants), *list_limits(new.variants)}
        expiries = await load_expiries(uow.connection, vpd, people, today, limits)
        return await asyncio.to_thread(compare_requirements, old, new, people, expiries, today)


def _request_read_if_chosen(uow: UnitOfWork, vpd: str, before: RequirementSet, after: RequirementSet) -> None:
    if after.uses_lms and not before.uses_lms:
        uow.emit(AssignmentsRequested(vpd=vpd, cause=NO_CAUSE), uuid4().hex)


def _has_own_requirements(configured: RequirementSet) -> bool:
    """Whether the file has more than the first choice of a source, which ``init`` writes for every trust."""
    return bool(configured.to_json().keys() - {"source", "esr_requirements"})


def _check(version: int, requirements: Requirements, individuals: list[Individual]) -> contract.RequirementCheck:
    population = Population(individuals, requirements.expander)
    effects = measure_rules(requirements, population)
    return contract.RequirementCheck(
        version=version,
        people=len(population.people),
        esr_requirements=len(requirements.from_esr),
        from_esr=count_esr_requirements(requirements, population),
        rules=effects,
        requirements=describe_source(requirements),
        warnings=[_describe_warning(warning) for warning in find_warnings(requirements, population, effects)],
    )


def _describe_warning(warning: RuleWarning) -> contract.RuleWarning:
    code = warning.code
    return contract.RuleWarning(code=code.value, message=warning.message, advice=code.advice, rules=list(warning.rules))
