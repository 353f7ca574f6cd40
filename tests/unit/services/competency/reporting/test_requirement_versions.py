"""Another version of a competence meets a requirement only within the period of what is required."""

from datetime import date

import pytest

from services.competency.reporting.requirements.personal import LmsRequirements
from services.competency.reporting.requirements.requirements import EsrRequirement, Requirements, list_limits
from services.competency.reporting.requirements.staff import EVERYONE, Individual
from services.competency.reporting.requirements.versions import limit_holdings
from services.competency.training.translation.catalogue import Catalogue, Definition
from services.competency.training.translation.holdings import Holding, latest_expiries
from shared.config.compliance import ComplianceSettings
from shared.config.mappings import mappings_from_json
from shared.events import ListedCertification

DAY, ACHIEVED, FOR_EVER = date(2026, 4, 5), date(2017, 6, 20), date.max.year


def define(key, years, level=1, **fields):
    period = f"{years} Years" if years else "No Specified Renewal"
    return Definition(
        competence_id=key,
        competence_name=f"NHS|CSTF|Moving and Handling - Level {level} - {period}|",
        date_from=date(2010, 1, 1),
        renewal_period_frequency=str(years or ""),
        renewal_period_units="Year",
        **fields,
    )


VERSIONS = [define("1y", 1), define("3y", 3), define("5y", 5), define("none", 0), define("higher", 0, level=2)]
VERSIONS += [define("ended", 2, date_to=date(2020, 1, 1)), define("higher-2y", 2, level=2)]
DEFINITIONS = {item.competence_id: item for item in VERSIONS}
LISTED = {"MH": ListedCertification("MH", "Moving", "completion", "4 year", "1 month")}
MAPPED = {"competence_id": "3y", "certification": "MH", "expiry": "esr"}


def build(*rules, from_esr=(), rows=(MAPPED,), **settings):
    mappings = mappings_from_json({"mappings": rows})
    return Requirements(
        ComplianceSettings(rules=rules, esr_requirements="first", **settings),
        from_esr,
        DEFINITIONS,
        DAY,
        lms=LmsRequirements({"MH": {"1": None}}, mappings, is_read=True),
        catalogue=Catalogue(DEFINITIONS, mappings, LISTED),
    )


def count_years(requirements, *keys, traits=()):
    """Return for how many years each version meets the person's only requirement."""
    (need,) = requirements.for_person(Individual("1", "1", (EVERYONE, *traits), person_ids=("1",))).needs
    years = []
    for key in keys:
        holding = Holding(key, ACHIEVED, DEFINITIONS[key].calculate_expiry(ACHIEVED).day)
        until = need.valid_until(latest_expiries(limit_holdings([holding], list_limits([need])), DAY))
        years.append(FOR_EVER if until == date.max else until.year - ACHIEVED.year)
    return years


@pytest.mark.parametrize(
    ("rule", "years"),
    [
        ({"competence_id": "3y"}, [1, 3, 3, 3]),
        ({"competence": DEFINITIONS["1y"].competence_name}, [1, 1, 1, 1]),
        ({"competence_id": "none"}, [1, 3, 5, FOR_EVER]),
        ({"competence_id": "ended"}, [1, 3, 5, 3]),
        ({"subject": "moving_handling"}, [1, 3, 5, 3]),
    ],
)
def test_rule_gives_the_period(rule, years):
    assert count_years(build(rule), "1y", "3y", "5y", "none") == years


@pytest.mark.parametrize("rows", [(), (MAPPED, {"competence_id": "none", "certification": "OTHER"})])
def test_subject_leaves_a_version_without_renewal_if_it_is_mapped_or_nothing_is(rows):
    assert count_years(build({"subject": "moving_handling"}, rows=rows), "none") == [FOR_EVER]


def test_higher_level_without_renewal_lasts_as_long_as_its_mapped_version():
    rows = (MAPPED, {"competence_id": "higher-2y", "certification": "MH2"})
    assert count_years(build({"competence_id": "3y"}, rows=rows, higher_levels=True), "higher") == [2]


def test_each_post_has_its_own_period_and_the_shortest_counts():
    by_post = [EsrRequirement(competence_id=key, position_id=key) for key in ("1y", "5y")]
    requirements = build(from_esr=by_post, source="rules")
    assert count_years(requirements, "none", traits=["position:5y"]) == [5]
    assert count_years(requirements, "none", traits=["position:5y", "position:1y"]) == [1]


@pytest.mark.parametrize(
    ("expiry", "years"), [({"expiry": "lms"}, 4), ({"expiry": "esr"}, 3), ({"expiry": "local", "period": "2 years"}, 2)]
)
def test_assignment_has_the_period_of_its_mapping(expiry, years):
    assert count_years(build(rows=[MAPPED | expiry], source="lms"), "1y", "5y", "none") == [1, years, years]
