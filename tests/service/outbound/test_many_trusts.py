"""More trusts than a process has database connections, and changes to one trust's settings."""

from functools import partial

from services.outbound.modes.all_trusts import SyncScheduler
from services.outbound.modes.night import TrustSync
from services.outbound.rules.to_lms import capacity
from tests.service.outbound.replicas import FERN, ROWAN, TrustLmsSet, replicas
from tests.support.trust_settings import build_trust_config


def make_sites(folder, count):
    lms = TrustLmsSet(folder, *(str(901 + number) for number in range(count)))
    lms.trusts = [
        build_trust_config({"vpd": vpd, "lms": {"driver": "sandbox", "url": f"https://{vpd}.example"}})
        for vpd in lms.sites
    ]
    return lms


def unblock(lms):
    for transport in lms.transports.values():
        transport.unblocked.set()


async def test_ten_hung_sites_delay_no_other(database, passwords, tmp_path):
    lms = make_sites(tmp_path, 11)
    *hung, healthy = lms.sites
    for vpd in hung:
        lms.transports[vpd].unblocked.clear()
    async with replicas(database, passwords, lms.trusts, lms.make_drivers, 1) as [replica]:
        for vpd in lms.sites:
            await replica.send_people(vpd, FERN)
        await replica.reconciler.run()
        assert lms.transports[healthy].calls
        unblock(lms)


async def test_a_trust_without_room_is_counted_and_goes_to_another_replica(database, passwords, tmp_path, monkeypatch):
    monkeypatch.setattr(capacity, "MAX_PEOPLE", 2)
    lms = make_sites(tmp_path, 3)
    async with replicas(database, passwords, lms.trusts, lms.make_drivers) as [first, other]:
        await first.reconcile()
        for vpd in lms.sites:
            await first.send_people(vpd, FERN)
        for vpd in ("901", "902"):
            lms.transports[vpd].unblocked.clear()
        first.reconciler._next_renewal = 0
        with monkeypatch.context() as one_round:
            one_round.setattr("services.outbound.modes.all_trusts.MAX_RUN_SECONDS", 0.4)
            await first.reconciler.run()
        read = partial(first.work.metrics.registry.get_sample_value, "esrbridge_lms_trusts")
        assert (read({"state": "syncing"}), read({"state": "waiting"})) == (2, 1)
        await other.reconcile()
        assert lms.accounts("903") == ["903-9000001"]
        unblock(lms)
        await first.reconcile()
        assert (read({"state": "syncing"}), read({"state": "waiting"})) == (0, 0)


async def test_new_settings_leave_other_trusts_sites_and_running_passes_alone(database, passwords, tmp_path):
    lms = make_sites(tmp_path, 3)
    opened = []

    async def make_drivers(trust):
        opened.append(trust.vpd)
        return await lms.make_drivers(trust)

    async with replicas(database, passwords, lms.trusts, make_drivers, 1) as [replica]:
        await replica.reconcile()
        await replica.send_people("901", FERN)
        await replica.send_people("903", ROWAN)
        lms.transports["903"].unblocked.clear()
        previous = replica.reconciler
        await previous.run()
        running = previous._tasks["903"]
        calls = lms.transports["902"].calls
        opened.clear()

        trusts = [lms.trusts[0].model_copy(update={"name": "Renamed"}), *lms.trusts[1:]]
        syncs = [TrustSync(replica.work, trust, partial(make_drivers, trust)) for trust in trusts]
        replica.reconciler = SyncScheduler(replica.work, syncs)
        replica.reconciler.inherit(previous)
        await previous.stop()
        assert not running.done()
        unblock(lms)
        await replica.reconcile()

        assert opened == ["901"]
        assert lms.transports["902"].calls == calls
        assert [lms.accounts("901"), lms.accounts("903")] == [["901-9000001"], ["903-9000002"]]
