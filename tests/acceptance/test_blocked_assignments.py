"""A starter who was given training and cannot see it is one task, which says why."""

from tests.support.acceptance.catalogue import assign, list_tasks


def employ_starters(trust, count):
    """Return starters on a site that assigns training to its other staff."""
    staff = [trust.employ() for _ in range(2 * count + 1)]
    starters = [trust.esr.add_employee(trust.ago(2)) for _ in range(count)]
    trust.lms.add_certification("OLD", name="Waste 2020")
    trust.run_nights()
    assign(trust, staff, "RESUS")
    assign(trust, starters, "OLD")
    trust.lms.hide("OLD")
    return starters


def test_hidden_training_is_named_as_the_cause(trust):
    (starter,) = employ_starters(trust, 1)
    trust.run_nights(2)
    (task,) = list_tasks(trust)
    assert (task["person_id"], task["text"]) == (starter, "The training that they were given is hidden or unavailable.")


def test_an_exception_is_one_task_that_names_the_starter(trust):
    trust.lms.add_certification("WASTE", name="Waste 2026")
    trust.lms.rename("FIRE", "Fire Safety")
    mapped, local = starters = employ_starters(trust, 2)
    for person, certification in zip(starters, ("FIRE", "WASTE"), strict=True):
        trust.lms.share_course("OLD", certification)
        assign(trust, [person], certification)
    trust.run_nights(2)
    (task,) = list_tasks(trust)
    assert (task["code"], task["people"]) == ("exception-unresolved", 2)
    assert task["text"].startswith("An unresolved exception keeps 'Fire Safety', 'Waste 2026' from")
    assert "Exception Report" in task["advice"]

    trust.lms.dismiss_exception(trust.account(mapped), "FIRE")
    trust.run_nights()
    tasks = {task["person_id"]: task for task in list_tasks(trust)}
    assert tasks.keys() == {mapped, local}
    assert "'Do not assign'" in tasks[mapped]["text"]
    assert tasks[local]["consequence"].endswith("has no training, because their assignment has an exception")

    for person in starters:
        trust.lms.unassign(trust.account(person), "WASTE" if person == local else "FIRE")
    assign(trust, starters, "RESUS")
    trust.run_nights()
    assert list_tasks(trust) == []
