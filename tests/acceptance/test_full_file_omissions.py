"""What a full file omits has ended, unless the file may be incomplete."""

from datetime import timedelta

import pytest

from tests.acceptance.trust import FIRE, RESUSCITATION, SAFEGUARDING


def start(trust, profile=""):
    """Return an employee with training, beside a colleague who has some too."""
    trust.settings |= {"calendar": {"absent_percent": 70, "full_files_a_week": 0}, "accounts": {"jobs": True}}
    if profile:
        trust.settings["profile"] = f"profile-{trust.vpd}.yaml"
        (trust.folder / trust.settings["profile"]).write_text(f"extends: esr-cstf\n{profile}\n")
    colleague, person = trust.employ(), trust.employ()
    trust.esr.add(colleague, FIRE, trust.ago(40))
    return person, trust.esr.add(person, FIRE, trust.ago(30))


def run_full_file(trust, omits=(), edit=lambda line: line):
    """Run a night with a full file that has no line with any of these IDs."""
    path = trust.esr.write_full(trust.folder / trust.vpd / "from-esr", trust.clock.today() + timedelta(days=1))
    header, *lines, _ = path.read_text("iso-8859-1").splitlines()
    kept = [edit(line) for line in lines if set(omits).isdisjoint(line.split("~")[:3])]
    path.write_text("\n".join((header, *kept, f"TRL~{len(kept)}\n")), "iso-8859-1")
    trust.run_nights(esr_runs=False)


def is_open(trust, person):
    return not trust.lms.account(trust.account(person)).suspended


def is_trained(trust, person, competence=FIRE, certification="FIRE"):
    is_certified = trust.lms.certified_on(trust.account(person), certification) is not None
    assert is_certified == (trust.valid_until(person, competence) is not None)
    return is_certified


def read_figures(trust, outcome):
    (figures,) = (item for item in trust.report["trusts"][trust.vpd]["outcomes"] if item["outcome"] == outcome)
    return figures["held"], figures["unverified"]


def test_omitted_people_and_training_end_and_come_back(trust):
    learner, element = start(trust)
    leaver, applicant = trust.employ(), trust.esr.add_applicant(trust.ago(-20))
    trust.esr.add(leaver, FIRE, trust.ago(50))
    trust.run_nights()

    run_full_file(trust, omits=(element, leaver, applicant))
    assert (is_open(trust, leaver), is_open(trust, applicant), is_open(trust, learner)) == (False, False, True)
    assert not is_trained(trust, learner)
    assert trust.lms.certified_on(trust.account(leaver), "FIRE") == trust.ago(50)
    assert read_figures(trust, "leavers-closed") == (1, 0)

    trust.esr.edit_person(leaver)  # the same line comes in a changes file
    trust.run_nights()
    assert (is_open(trust, leaver), is_open(trust, applicant)) == (True, False)

    run_full_file(trust)
    assert (is_open(trust, applicant), is_trained(trust, learner), is_trained(trust, leaver)) == (True, True, True)
    assert trust.received_by_esr() == []


def test_omitted_assignment_ends_and_comes_back(trust):
    person, _ = start(trust)
    trust.run_nights()
    (first,) = trust.lms.jobs(trust.account(person))
    trust.esr.add_second_post(person)
    trust.run_nights()
    (second,) = (job for job in trust.lms.jobs(trust.account(person)) if job.idnumber != first.idnumber)

    run_full_file(trust, omits=[second.idnumber.rpartition("-")[2]])
    assert [job.idnumber for job in trust.lms.jobs(trust.account(person))] == [first.idnumber]
    run_full_file(trust)
    assert len(trust.lms.jobs(trust.account(person))) == 2


def test_full_file_ends_only_what_its_profile_says_it_is_complete_for(trust):
    person, element = start(trust, "kinds: {CSF: {complete_for: [employees]}}")
    leaver, applicant = trust.employ(), trust.esr.add_applicant(trust.ago(-20))
    trust.run_nights()
    run_full_file(trust, omits=(element, leaver, applicant))
    assert (is_open(trust, leaver), is_open(trust, applicant), is_trained(trust, person)) == (False, True, True)


def test_expired_and_renewed_training_may_be_left_out(trust):
    person, _ = start(trust)
    earlier = [trust.esr.add(person, FIRE, trust.ago(300)), trust.esr.add(person, RESUSCITATION, trust.ago(500))]
    trust.run_nights()
    before = trust.lms.checksum()
    run_full_file(trust, omits=earlier)
    assert trust.lms.checksum() == before


@pytest.mark.parametrize("damage", ["~20240231~", "~~"])
def test_failed_line_proves_no_absence_and_leaves_its_person_unverified(trust, damage):
    person, element = start(trust)
    other = trust.employ()
    trust.run_nights()

    def edit(line):
        if line.startswith(f"PRA~{other}~"):
            return line.replace(f"~{line.split('~')[2]}~", damage, 1)
        return line.replace(f"~{trust.ago(30):%Y%m%d}~", damage, 1) if f"~{element}~" in line else line

    for _ in range(2):
        run_full_file(trust, edit=edit)
    assert (is_open(trust, other), is_trained(trust, person)) == (True, True)
    assert (read_figures(trust, "leavers-closed"), read_figures(trust, "esr-training-counts")) == ((0, 1), (1, 1))

    run_full_file(trust)
    assert (read_figures(trust, "leavers-closed"), read_figures(trust, "esr-training-counts")) == ((0, 0), (2, 0))


def test_file_that_omits_much_training_needs_the_next_to_agree(trust):
    start(trust)
    people = [trust.employ() for _ in range(6)]
    elements = [trust.esr.add(person, SAFEGUARDING, trust.ago(30)) for person in people]
    trust.run_nights()
    run_full_file(trust, omits=elements)
    assert all(trust.valid_until(person, SAFEGUARDING) for person in people[:2])
    run_full_file(trust, omits=elements)
    assert not any(trust.valid_until(person, SAFEGUARDING) for person in people[:2])


def test_files_without_any_training_end_none(trust):
    person, _ = start(trust)
    for _ in range(5):
        trust.esr.add(trust.employ(), FIRE, trust.ago(30))
    trust.run_nights()
    for _ in range(2):
        run_full_file(trust, omits=["CMA"])
    assert is_trained(trust, person)


def test_reading_the_archive_again_brings_nothing_back(trust):
    learner, element = start(trust)
    leaver = trust.employ()
    trust.run_nights()
    run_full_file(trust, omits=(element, leaver))
    trust.run("files reread", "--why", "to be sure", "--json")
    trust.run_nights()
    assert {file["status"] for file in trust.report["trusts"][trust.vpd]["files"]} == {"complete"}
    assert (is_open(trust, leaver), is_trained(trust, learner)) == (False, False)


def test_invalid_optional_value_costs_only_itself(trust):
    learner, _ = start(trust)
    leaver, unreadable = trust.employ(), trust.employ()
    trust.run_nights()
    starter, unknown = (trust.esr.add_employee(trust.clock.today()) for _ in range(2))
    trust.esr.terminate(leaver, trust.ago(1))
    trust.esr.edit_person(leaver, nhs_start_date="20240231")
    trust.esr.edit_person(starter, date_of_birth="19900231", title="x" * 31)
    trust.esr.edit_person(unreadable, actual_termination_date="20240231")
    trust.esr.edit_person(unknown, hire_date="20240231")
    elements = [trust.esr.add(learner, key, trust.ago(5)) for key in (SAFEGUARDING, RESUSCITATION)]
    columns = dict(zip(elements, (12, 7), strict=True))  # next_certification_date and date_to

    def edit(line):
        values = line.split("~")
        if values[0] == "CMA" and values[2] in columns:
            values[columns[values[2]]] = "20310231"
        return "~".join(values)

    run_full_file(trust, edit=edit)
    assert (is_open(trust, leaver), is_open(trust, starter), trust.lms.account(trust.account(unknown))) == (
        False,
        True,
        None,
    )
    assert is_trained(trust, learner, SAFEGUARDING, "SGA")
    assert not is_trained(trust, learner, RESUSCITATION, "RESUS")
    assert read_figures(trust, "leavers-closed") == (1, 1)
    assert sum(read_figures(trust, "starters-ready")) == 2


def test_omitted_record_of_a_completion_is_one_task(trust):
    person, _ = start(trust)
    trust.run_nights()
    trust.lms.complete(trust.account(person), "SGA", trust.ago(5))
    trust.run_nights(2)
    run_full_file(trust, omits=trust.esr.elements(person, SAFEGUARDING))
    trust.run_nights()
    tasks = trust.run("tasks list", "--json")["tasks"]
    assert [task["what"] for task in tasks if task["code"] != "starters-ready"] == ["differences"]
