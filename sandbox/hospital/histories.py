"""Invents people's training histories."""

from collections.abc import Sequence
from datetime import date, timedelta
from typing import Final

from sandbox.catalogue import Competence
from sandbox.esr.format import add_months
from sandbox.esr.hr import HumanResources
from sandbox.hospital.training import FIRE_SAFETY, MAX_FIRE_AGE_MONTHS

_DAYS_PER_MONTH: Final = 30
_REPEATED_SHARE: Final = 0.04
"""The share of brought training that a starter is sent on again at induction."""


class TrainingHistories:
    """Records training in ESR as it stands at 00:00 on ``day``."""

    def __init__(self, hr: HumanResources, day: date) -> None:
        self._hr = hr
        self._rng = hr.dice
        self._day = day

    def add_established(self, person_id: str, required: Sequence[Competence], hired: date, valid_share: float) -> None:
        """Add training done at this trust. What is not valid has mostly expired, and sometimes was never done."""
        employed_days = (self._day - hired).days
        for competence in required:
            period_days = (self._day - add_months(self._day, -competence.months)).days
            if self._rng.random() < valid_share:
                age_days = self._rng.randint(1, min(period_days - 1, employed_days))
            elif (age_days := period_days + self._rng.randint(3, 200)) > employed_days or self._rng.random() < 0.2:
                continue
            self._hr.record_training(person_id, competence, self._day - timedelta(days=age_days))

    def add_recent_starter(
        self, person_id: str, required: Sequence[Competence], hired: date, valid_share: float, *, brings: bool
    ) -> None:
        """Add what someone brought, what they did at induction, and what they have renewed since."""
        brought = self.add_transfer(person_id, required, hired, hired - timedelta(days=14)) if brings else {}
        for competence in required:
            expires_on = brought.get(competence, date.min)
            induction = hired + timedelta(days=self._rng.randint(0, 20))
            if expires_on >= self._day:
                done_on, share = induction, _REPEATED_SHARE
            else:
                done_on, share = max(induction, max(expires_on, hired) - timedelta(days=20)), valid_share
            if done_on < self._day and self._rng.random() < share:
                self._hr.record_training(person_id, competence, done_on)

    def add_transfer(
        self, person_id: str, required: Sequence[Competence], starts_on: date, entered: date, *, old_fire: bool = False
    ) -> dict[Competence, date]:
        """Add the training that an Inter Authority Transfer brings, and return its expiry dates.

        About half of the people bring everything. The others have gaps, or training that expires before they start.
        With ``old_fire``, fire safety is in date but too old for the trust to accept.
        """
        is_complete, expiries = self._rng.random() < 0.6, {}
        min_days = max((starts_on - entered).days, 0) + 7
        for competence in required:
            chance = 1.0 if is_complete else self._rng.random()
            period_days = competence.months * _DAYS_PER_MONTH
            if competence == FIRE_SAFETY:
                limit_days = MAX_FIRE_AGE_MONTHS * _DAYS_PER_MONTH
                ages = (limit_days + 90, period_days - 90) if old_fire else (min_days, limit_days)
            elif chance < 0.12:
                continue
            elif chance < 0.24:
                ages = (period_days + 20, period_days + 120)
            else:
                ages = (min_days, period_days - 20)
            achieved_on = starts_on - timedelta(days=self._rng.randint(*ages))
            self._hr.record_training(person_id, competence, achieved_on, entered)
            expiries[competence] = add_months(achieved_on, competence.months)
        return expiries
