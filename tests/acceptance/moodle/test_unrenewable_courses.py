"""A mapped course that cannot be renewed is named before go-live, and is a task for the learning team afterwards."""

from tests.acceptance.trust import FIRE
from tests.support.acceptance.moodle_steps import show


def test_doctor_and_the_plan_name_the_course_and_the_setting(trust):
    trust.settings["mode"] = "plan"
    trust.employ()
    trust.run_nights()
    trust.lms.break_site("criteria-recur", "FIRE")

    (note,) = trust.run("go-live plan", "--json")["plan"]["notes"]

    assert "'FIRE'" in note
    assert "Course completion" in note
    checks = trust.run("doctor", "--json", code=1)["trusts"][trust.vpd]
    assert [check["detail"] for check in checks if check["code"] == "criteria-recur"] == [note]


def test_each_course_is_a_task_and_training_still_arrives(trust):
    for course in ("FIRE", "SGA"):
        trust.lms.break_site("criteria-recur", course)
    person = trust.employ()
    trust.esr.add(person, FIRE, trust.ago(10))
    trust.run_nights()

    tasks = trust.run("tasks list", "--owner", "learning", "--json")["tasks"]
    texts = sorted(task["text"] for task in tasks if "Course completion" in task["advice"])
    assert texts == [f"The course '{name} training' cannot be renewed." for name in ("FIRE", "SGA")]
    assert (len(tasks), trust.report["exit"]) == (2, 0)
    assert show(trust, person) == (trust.ago(10), True)
