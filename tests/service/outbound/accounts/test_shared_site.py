"""A trust cannot link an account of another trust on the same simulated Totara or Moodle site."""

from contextlib import asynccontextmanager
from datetime import timedelta
from functools import partial

import pytest

from esrbridge.embedded import as_role
from services.outbound.api.matches import list_open_matches
from services.outbound.decisions.matches import MatchDecision, refuse_neighbours_accounts
from services.outbound.handlers import OutboundHandlers
from services.outbound.lms.drivers import create_drivers
from services.outbound.modes.all_trusts import SyncScheduler
from services.outbound.modes.night import TrustSync
from services.outbound.store.reports import view_store
from services.outbound.store.to_lms.site_store import DriverStore
from shared import events
from shared.common.clock import FixedClock
from shared.db.engine import make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import DecisionError
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.messaging.topology import EVENTS
from tests.acceptance import simulated_totara
from tests.acceptance.moodle import simulated_site as simulated_moodle
from tests.service.outbound.bench import FEED, NOON, AccountCommands, make_person
from tests.support.e2e.lms_sites import end_moodle_listings_early
from tests.support.trust_settings import build_bridge_config

OWNER, OTHER = "991", "992"
SITES = {"totara": simulated_totara.open_simulated_site, "moodle": simulated_moodle.open_simulated_site}


class SharedSite:
    """Two trusts on one site. The owner has created one account and linked another."""

    def __init__(self, work, config, site, folder):
        self.work, self.config, self.site = work, config, site
        self._handlers = OutboundHandlers(work, {trust.vpd: trust.accounts for trust in config.trusts})
        self.reconciler = SyncScheduler(
            work,
            [
                TrustSync(
                    work,
                    trust,
                    partial(create_drivers, trust, folder, work.clock, DriverStore(work.engine, trust.vpd)),
                    lambda: None,
                )
                for trust in config.trusts
            ],
        )

    async def send(self, vpd, *people):
        hired = [events.EmployeeHired(vpd=vpd, cause=FEED, person=person) for person in people]
        for batch in (hired, [events.FileCompleted(vpd=vpd, cause=FEED, status="completed", records=len(people))]):
            await self._handlers.on_events(
                [
                    Message(
                        exchange=EVENTS,
                        type=events.NAMES[type(event)],
                        message_id=str(number),
                        vpd=vpd,
                        body=events.encode(event),
                    )
                    for number, event in enumerate(batch)
                ]
            )

    async def sync(self):
        while await self.reconciler.run():
            pass

    async def link(self, vpd, person, lms_id):
        """Store a link without the check that the API makes first."""
        await AccountCommands(self.work, "a.nother").decide_match(vpd, person, "link", "a test", lms_id)


@pytest.fixture
def open_shared_site(database, passwords, tmp_path, monkeypatch):
    end_moodle_listings_early(monkeypatch)

    @asynccontextmanager
    async def open_(owner_driver, other_driver):
        clock, broker = FixedClock(NOON), MemoryBroker()
        await broker.start()
        engine = make_engine(as_role(database, "outbound", passwords["outbound"]), name="tests", pool=6)
        keeps_idnumber = owner_driver.endswith("plugin")
        with SITES[owner_driver.partition("-")[0]](tmp_path, clock) as site:
            settings = site.lms_settings
            if owner_driver.startswith("moodle"):
                site.add_account("permanent")
                settings |= {"moodle": {"known_user": "permanent"}}
            owners = {"idnumber": "lms"} if keeps_idnumber else {}
            trusts = [
                {"vpd": OWNER, "lms": settings | {"driver": owner_driver}, "accounts": {"owners": owners}},
                {"vpd": OTHER, "lms": settings | {"driver": other_driver}},
            ]
            work = UnitOfWorkFactory("outbound", engine, broker, clock)
            shared = SharedSite(work, build_bridge_config({"trusts": trusts}), site, tmp_path)
            try:
                linked = site.add_account("EMP-17", "old.login", "Fern", "Placeholder", "p2@trust.example")
                await shared.send(OWNER, make_person("1", last_name="Mockford"), make_person("2"))
                await shared.link(OWNER, "2", str(linked))
                await shared.sync()
                assert site.account(linked).idnumber == ("EMP-17" if keeps_idnumber else f"{OWNER}-2")
                yield shared, [site.account(f"{OWNER}-1").id, linked]
            finally:
                await shared.reconciler.stop()
                await engine.dispose()

    return open_


@pytest.mark.parametrize("driver", ["totara-plugin", "totara-graphql", "moodle-plugin", "moodle-rest"])
async def test_sync_refuses_another_trusts_account_and_leaves_it_alone(open_shared_site, driver):
    async with open_shared_site(driver, driver) as (shared, accounts):
        before = [shared.site.account(lms_id) for lms_id in accounts]
        people = [
            make_person(str(number), first_name="Rowan", last_name=f"Other{'abcd'[number - 5]}")
            for number in range(5, 9)
        ]
        await shared.send(OTHER, *people, make_person("9", last_name="Othere", email="p1@trust.example"))
        for person, lms_id in zip(("5", "6"), accounts, strict=True):  # they have no account yet
            await shared.link(OTHER, person, str(lms_id))
        await shared.sync()
        for person, lms_id in zip(("7", "8"), accounts, strict=True):  # they have one
            await shared.link(OTHER, person, str(lms_id))
        await shared.sync()

        assert [shared.site.account(lms_id) for lms_id in accounts] == before
        assert [shared.site.account(f"{OTHER}-{person}").suspended for person in "78"] == [False, False]
        async with shared.work.engine.connect() as connection:
            questions = await list_open_matches(connection, OTHER, reveal=False)
            refused = [(await view_store.get_account_status(connection, OTHER, person)).refused for person in "78"]
        reasons = {question.person_id: question.reason for question in questions}
        assert reasons == {"5": "belongs-to-another", "6": "belongs-to-another", "9": "email-taken"}
        assert refused == ["belongs-to-another"] * 2
        assert [question.candidates for question in questions] == [[], [], []]
        await AccountCommands(shared.work, "a.nother").decide_match(OTHER, "9", "new", "someone else's address")
        await shared.send(OWNER, *(make_person(person, revision=2, first_name="Renamed") for person in "12"))
        await shared.sync()
        assert [shared.site.account(lms_id).first_name for lms_id in accounts] == ["Renamed"] * 2
        assert shared.site.account(f"{OTHER}-9").email.endswith("no-mail.invalid")


@pytest.mark.parametrize("drivers", [("totara-plugin", "totara-graphql"), ("moodle-plugin", "moodle-rest")])
async def test_operator_is_refused_at_once_even_if_the_driver_cannot_see_the_link(open_shared_site, drivers):
    async with open_shared_site(*drivers) as (shared, (_, linked)):
        await shared.send(OTHER, make_person("5", first_name="Rowan", last_name="Other"))
        check = partial(refuse_neighbours_accounts, shared.work, shared.config, OTHER)
        with pytest.raises(DecisionError, match=r"belongs to trust 991.*'shared-site'.*'esrbridge people same'"):
            await check([MatchDecision("5", "link", str(linked))])
        await check([MatchDecision("5", "link", str(shared.site.add_account("nobodys")))])


@pytest.mark.parametrize("is_given_up", [True, False])
async def test_address_left_on_the_shared_account_is_tried_again_before_anyone_is_asked(open_shared_site, is_given_up):
    async with open_shared_site("totara-plugin", "totara-plugin") as (shared, (kept, _)):

        async def send_link(state, revision):
            to_other, to_owner = (events.RecordLink(*key, "shared-site", state) for key in ((OTHER, "5"), (OWNER, "1")))
            left = {"last_name": "Mockford", "termination_date": "2026-01-31", "revision": revision}
            await shared.send(OWNER, make_person("1", "leaver", links=(to_other,), **left))
            await shared.send(OTHER, make_person("5", last_name="Mockford", links=(to_owner,), revision=revision))

        await send_link("active", 2)
        await shared.sync()
        assert shared.site.account(kept).email == "p5@trust.example"

        await send_link("ended", 3)
        owner = shared.reconciler.trusts.pop(OWNER)  # so that the other trust is first
        await shared.sync()
        if is_given_up:
            shared.reconciler.trusts[OWNER] = owner
            await shared.sync()
        shared.work.clock.set(NOON + timedelta(days=1))
        await shared.sync()
        shared.reconciler.trusts[OWNER] = owner

        own = shared.site.account(f"{OTHER}-5")
        async with shared.work.engine.connect() as connection:
            reasons = [question.reason for question in await list_open_matches(connection, OTHER, reveal=False)]
        assert (own and own.email, reasons) == (("p5@trust.example", []) if is_given_up else (None, ["email-taken"]))
