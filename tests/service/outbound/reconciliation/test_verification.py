"""What a board is told beside a reconciliation's result."""

from services.outbound.store.reconciliation import agreement_store


async def test_training_that_never_reached_the_lms_is_no_difference_but_is_undelivered(start):
    outbound = await start()

    async def count_undelivered():
        async with outbound.work.reading() as connection:
            return (
                await agreement_store.count_backlog(connection, outbound.trust.vpd, outbound.clock.today())
            ).undelivered

    await outbound.receive(outbound.person(), outbound.achieved())
    assert await count_undelivered() == 0
    await outbound.receive(outbound.achieved(key="2", certification="NOT-IN-THE-LMS"))
    await outbound.reconcile()
    assert (await outbound.entries(), await count_undelivered()) == ([], 1)
