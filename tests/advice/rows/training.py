"""Advice about training, its mappings and its requirements."""

from datetime import date

import yaml

from sandbox.totara.certifications.upload_file import UploadSettings
from shared.contracts.attention.issues import IssueKind
from tests.acceptance.trust import FIRE, RESUSCITATION, add_years
from tests.advice.case import WHY
from tests.advice.steps import HOLD_EVERY_COMPLETION, assign_everyone, decide, skip_days
from tests.advice.table import row
from tests.support.serving import UNTHROTTLED

HOLD_EVERY_WITHDRAWAL = {"max_changes_always": 0, "max_changes_percent": 0}
FIRE_RULE = {"subject": "fire_safety"}


def employ_trained(trust):
    person = trust.employ()
    trust.esr.add(person, FIRE, trust.ago(30))
    return person


def send_pass(case, trust):
    """Return someone whose pass in the LMS has reached ESR."""
    (person,) = case.go_live()
    assign_everyone(trust)
    trust.lms.complete(trust.account(person), "FIRE", trust.ago(20))
    trust.run_nights(2)
    return person


def import_draft(trust, command, content):
    draft = trust.folder.parent / f"draft-{trust.vpd}.yaml"
    draft.write_text(yaml.safe_dump(content), encoding="utf-8")
    trust.run(f"{command} import", draft, *WHY)


def require(trust, *rules, esr_requirements="ignored"):
    trust.settings["compliance"] = {"esr_requirements": esr_requirements, "rules": list(rules)}


def count_required(trust):
    return trust.run("reports compliance", "--json")["total"]["required"]


@row(IssueKind.NOTHING_MAPPED)
def no_mappings(case, trust):
    mappings = trust.settings.pop("mappings")
    person = employ_trained(trust)
    case.go_live(0)
    case.expect("Map competences to certifications.")

    import_draft(trust, "mappings", {"mappings": mappings})
    trust.run("mappings apply", *WHY)
    trust.run_nights()
    case.assert_trained(person, FIRE, trust.ago(30))


@row(IssueKind.MAPPING_DRAFT, action="apply")
@row(IssueKind.MAPPING_DRAFT, action="discard")
def draft_of_mappings(case, trust, action):
    mappings = trust.settings["mappings"]
    trust.settings["mappings"] = mappings[1:]
    (person,) = case.go_live()
    import_draft(trust, "mappings", {"mappings": mappings})
    case.expect("Preview it, then apply or discard it.")

    trust.run("mappings preview")
    trust.run(f"mappings {action}", *WHY)
    trust.esr.add(person, FIRE, trust.ago(30))
    trust.run_nights()
    assert trust.lms.completions(trust.account(person), "FIRE") == ({trust.ago(30)} if action == "apply" else set())


@row(IssueKind.SUBJECTS_DIFFER)
def fire_safety_mapped_to_another_subject(case, trust):
    trust.lms.add_certification("CONF", 2, name="Conflict Resolution")
    trust.settings["mappings"][0]["certification"] = "CONF"
    person = employ_trained(trust)
    case.go_live(0)
    case.expect("Correct the mapping", runbook="Correct the mapping, or the name in the LMS")

    trust.settings["mappings"][0]["certification"] = "FIRE"
    trust.run_nights()
    case.assert_trained(person, FIRE, trust.ago(30))
    assert not trust.lms.completions(trust.account(person), "CONF")


@row(IssueKind.MAPPING_REPLACED, answer="ended")
@row(IssueKind.MAPPING_REPLACED, answer="wrong")
def mapping_that_ended(case, trust, answer):
    person = employ_trained(trust)
    case.go_live(0)
    del trust.settings["mappings"][0]
    trust.lms.hide("FIRE")
    trust.run_nights()
    case.expect("Say whether it ended or was wrong.")

    (question,) = trust.run("mappings show")["questions"]
    trust.run("mappings answer", question["number"], answer, *WHY)
    if answer == "wrong":
        decide(trust, "approve", "recall-1")
    trust.run_nights()
    assert trust.lms.completions(trust.account(person), "FIRE") == ({trust.ago(30)} if answer == "ended" else set())
    assert trust.esr.days(person, FIRE) == [trust.ago(30)]


@row(IssueKind.MAPPINGS_INVALID)
def names_that_differ_on_purpose(case, trust):
    trust.lms.add_certification("CONF", 2, name="Conflict Resolution")
    (person,) = case.go_live()
    trust.settings["mappings"][0]["certification"] = "CONF"
    trust.run_nights()
    case.expect("add 'confirmed: true' to a mapping whose names differ on purpose.")

    trust.settings["mappings"][0]["confirmed"] = True
    trust.run_nights()
    trust.esr.add(person, FIRE, trust.ago(30))
    trust.run_nights()
    assert trust.lms.certified_on(trust.account(person), "CONF") == trust.ago(30)


@row(IssueKind.NAME_UNKNOWN)
def national_name_that_is_not_used(case, trust):
    name = "NHS|CSTF|Dementia Care - Tier 2 - 2 Years|"
    trust.esr.add_version(FIRE, "3100950", name, trust.ago(100))
    trust.esr.add_without_expiry(trust.employ(), "3100950", trust.ago(20))
    case.go_live(0)
    case.expect("list it there under 'ignore'.")

    framework = trust.folder / f"framework-{trust.vpd}.yaml"
    framework.write_text(yaml.safe_dump({"ignore": [name]}), encoding="utf-8")
    trust.settings["framework"] = framework.name
    trust.run_nights()


@row(IssueKind.CATALOGUE_CHANGED)
def next_years_course(case, trust):
    nurse, learner = employ_trained(trust), trust.employ()
    case.go_live(0)
    trust.lms.add_certification("F27", 2, name="Fire Safety 2027")
    trust.lms.hide("FIRE")
    trust.lms.complete(trust.account(learner), "F27", trust.ago(0))
    trust.run_nights()
    case.expect("with 'esrbridge mappings settle'. Then have the draft applied.")

    trust.run("mappings settle", "F27", "replaces", *WHY)
    trust.run("mappings apply", *WHY)
    trust.run_nights(2)
    assert trust.lms.certified_on(trust.account(nurse), "F27") == trust.ago(30)
    assert trust.esr.days(learner, FIRE) == [trust.ago(0)]


@row(IssueKind.CATALOGUE_CHANGED, has_last_pass=False)
@row(IssueKind.CATALOGUE_CHANGED, has_last_pass=True)
def id_number_that_went_to_a_copy(case, trust, has_last_pass):
    trust.lms.rename("FIRE", "Fire Safety 2026")
    nurse, late = employ_trained(trust), trust.employ()
    case.go_live(0)
    assign_everyone(trust)
    trust.run_nights()
    trust.lms.change_idnumber("FIRE", "")
    trust.lms.copy_certification("Fire Safety 2026", "FIRE", "Fire Safety 2027")
    if has_last_pass:
        trust.lms.complete(trust.account(late), "Fire Safety 2026", trust.ago(-2))
    trust.run_nights()
    (task,) = case.expect("Hide it, and give its learners the new course.", "another ID number, and answer 'new'")
    assert "mappings settle" not in task["advice"]

    trust.lms.hide("Fire Safety 2026")
    assign_everyone(trust)
    trust.run_nights()
    if has_last_pass:
        case.expect("To send its last passes")
        trust.lms.change_idnumber("Fire Safety 2026", "FIRE-OLD")
        trust.run_nights()
        trust.run("mappings settle", "FIRE-OLD", "new", *WHY)
        trust.run("mappings apply", *WHY)
        trust.run_nights()
    case.assert_trained(nurse, FIRE, trust.ago(30))
    case.assert_trained(late, FIRE, *[trust.ago(-2)] * has_last_pass)


@row(IssueKind.RECALL_WAITING)
def recall_of_true_training(case, trust):
    person = send_pass(case, trust)
    trust.run("completions recall open", "--course", "FIRE", *WHY)
    case.expect("Check whose training it covers, then approve or reject it.")

    decide(trust, "reject", "recall-1")
    trust.run_nights()
    case.assert_trained(person, FIRE, trust.ago(20))


@row(IssueKind.RECALL_ORIGINS)
def recalled_pass(case, trust):
    person = send_pass(case, trust)
    trust.run("completions recall open", "--course", "FIRE", *WHY)
    decide(trust, "approve", "recall-1")
    trust.run_nights()
    case.expect("Remove the records on the recall's list of origins there.")

    (origin,) = trust.run("completions recall show", 1, "--list", "origins")["rows"]
    trust.lms.remove(trust.account(origin["person_id"]), "FIRE", date.fromisoformat(origin["achieved_on"]))
    trust.run_nights()
    case.assert_trained(person, FIRE)


@row(IssueKind.UNEXPLAINED_IN_ESR)
def sent_before_its_basis_was_doubted(case, trust):
    person = send_pass(case, trust)
    username = trust.lms.account(trust.account(person)).username
    trust.lms.totara.set_course_route(username, "FIRE", "no-course")
    trust.run_nights()
    case.expect("Open a recall to list them. Nothing changes until it is approved.")

    trust.run(case.kind.declaration.command.words, *case.kind.declaration.command.options.split())
    assert [change["person_id"] for change in decide(trust, "reject", "recall-1")] == [person]
    trust.run_nights()
    case.assert_trained(person, FIRE, trust.ago(20))


def find_full_file(trust):
    return next((trust.folder / trust.vpd / "from-esr").glob("*_CSF_*")).name


def end_month(trust):
    """Move to the last night of March."""
    skip_days(trust, (date(2026, 3, 30) - trust.clock.today()).days)
    trust.run_nights()


@row(IssueKind.MONTH_NOT_CLOSED)
def month_that_waits_for_a_recall(case, trust):
    require(trust, FIRE_RULE)
    employ_trained(trust)
    trust.run_nights()
    trust.run("completions recall open", "--file", find_full_file(trust), *WHY)
    end_month(trust)
    trust.run_nights()
    skip_days(trust, 6)
    trust.run_nights()
    case.expect("Supply what the month is waiting for", beside=[IssueKind.RECALL_WAITING])
    assert trust.run("reports months list", "--json")[0]["notes"][0] == "A recall of training had not been decided."

    decide(trust, "reject", "recall-1")
    trust.run_nights()
    assert trust.run("reports months list", "--json")[0]["percent"] == 100


@row(IssueKind.MONTH_IN_DOUBT, action="restate")
@row(IssueKind.MONTH_IN_DOUBT, action="keep")
def month_that_counted_false_training(case, trust, action):
    require(trust, FIRE_RULE)
    element = trust.esr.add(trust.employ(), FIRE, trust.ago(30))
    trust.run_nights()
    end_month(trust)
    trust.run_nights()
    trust.run("completions recall open", "--file", find_full_file(trust), *WHY)
    decide(trust, "approve", "recall-1")
    trust.esr.delete(element)
    skip_days(trust, 6)
    trust.run_nights()
    case.expect("Ask an approver to restate the month, or to keep its figure.")

    trust.run(f"reports months {action}", "2026-03", *WHY, "--json")
    assert trust.run("reports months list", "--json")[0]["percent"] == (0 if action == "restate" else 100)


@row(IssueKind.REQUIREMENTS_DRAFT, action="apply")
@row(IssueKind.REQUIREMENTS_DRAFT, action="discard")
def draft_of_requirements(case, trust, action):
    case.go_live(0)
    before = count_required(trust)
    import_draft(trust, "requirements", {"esr_requirements": "ignored", "rules": [FIRE_RULE]})
    case.expect("Preview it, then apply or discard it.")

    trust.run("requirements preview")
    trust.run(f"requirements {action}", *WHY)
    assert count_required(trust) == (1 if action == "apply" else before)


@row(IssueKind.REQUIREMENTS_JUMP)
def rule_that_was_added(case, trust):
    require(trust, FIRE_RULE)
    case.go_live(20)
    require(trust, FIRE_RULE, {"competence_id": RESUSCITATION})
    trust.run_nights()
    case.expect("If the change is right, accept it.")

    assert trust.run("requirements accept", *WHY, "--json")["accepted"]
    trust.run_nights()
    assert count_required(trust) == 42


@row(IssueKind.RULE_UNMATCHED)
def category_with_a_new_name(case, trust):
    person = trust.employ()
    trust.esr.edit_assignment(person, assignment_category="Bank")
    require(trust, FIRE_RULE | {"assignment_categories": ["Bank"]})
    case.go_live(0)
    trust.esr.edit_assignment(person, assignment_category="Locum")
    trust.run_nights()
    case.expect("Correct the rule.")

    require(trust, FIRE_RULE | {"assignment_categories": ["Locum"]})
    trust.run_nights()
    assert count_required(trust) == 1


@row(IssueKind.RULE_NAME_REUSED)
def name_that_another_competence_took(case, trust):
    name = f"{trust.vpd}|LOCAL|Hoists|"
    trust.esr.add_version(FIRE, "3190050", name, trust.ago(100))
    require(trust, {"competence": name})
    case.go_live(0)
    trust.esr.edit_competence("3190050", competence_name=f"{trust.vpd}|LOCAL|Hoists and Slings|")
    trust.run_nights()
    trust.esr.add_version(FIRE, "3190051", name, trust.ago(0))
    trust.run_nights()
    case.expect("Put the ID of the right one in the rule.")

    require(trust, {"competence_id": "3190050"})
    trust.run_nights()
    assert count_required(trust) == 1


@row(IssueKind.REQUIREMENTS_EMPTY)
def full_file_without_requirements(case, trust):
    require(trust, {"competence_id": RESUSCITATION}, esr_requirements="added")
    (person,) = case.go_live()
    trust.run("files request", *WHY)
    for element in trust.esr.list_requirements():
        trust.esr.delete(element)
    trust.run_nights()
    case.expect("Ask the ESR team for a complete file.")
    assert count_required(trust) == 4

    trust.esr.require(FIRE, position_id=trust.esr.inspect().assignments(person)[0]["position_id"])
    trust.run("files request", *WHY)
    trust.run_nights()


@row(IssueKind.REQUIREMENT_UNUSABLE)
def requirement_of_a_job(case, trust):
    require(trust, esr_requirements="added")
    element = trust.esr.require(RESUSCITATION, job_id="77")
    case.go_live(0)
    case.expect("Have it corrected in ESR")

    trust.esr.delete(element)
    trust.run_nights()


@row(IssueKind.ASSIGNMENTS_UNREAD, own_bridge=True)
def plugin_that_is_out_of_date(case, trust):
    trust.settings["compliance"] = {"source": "lms"}
    trust.employ()
    trust.run_nights()
    trust.lms.totara.settings.plugin_protocol = 8
    assign_everyone(trust)
    trust.run_nights(3)
    case.expect("has this release's plugin", beside=[IssueKind.LMS_WAITS, IssueKind.CHANGES_OVERDUE])

    trust.lms.totara.settings.plugin_protocol = 9
    trust.run_nights()
    assert count_required(trust) == 1


@row(IssueKind.MISSING_IN_ESR, is_intended=True)
@row(IssueKind.MISSING_IN_ESR, is_intended=False)
def completion_that_esr_lost(case, trust, is_intended):
    trust.settings["profile"] = f"profile-{trust.vpd}.yaml"
    (trust.folder / trust.settings["profile"]).write_text(
        "extends: esr-cstf\nkinds: {CSF: {complete_for: [employees]}}"
    )
    person = send_pass(case, trust)
    (element,) = trust.esr.elements(person, FIRE)
    trust.esr.delete(element)
    trust.run("files request", *WHY)
    trust.run_nights()
    case.expect("If so, have it removed from the LMS too. If not, enter it in ESR again.")

    if is_intended:
        trust.lms.remove(trust.account(person), "FIRE", trust.ago(20))
    else:
        trust.esr.add(person, FIRE, trust.ago(20))
    trust.run_nights(2)
    case.assert_trained(person, FIRE, *[] if is_intended else [trust.ago(20)])


def put_completion(trust, name, idnumber):
    folder = trust.folder / trust.vpd / "from-lms"
    folder.mkdir(exist_ok=True)
    lines = ("reference,user_idnumber,certification_idnumber,completed_at", f"C1,{idnumber},FIRE,{trust.ago(20)}", "")
    (folder / name).write_text("\n".join(lines), encoding="utf-8")


@row(IssueKind.COMPLETIONS_PARKED)
def learner_with_a_wrong_id_number(case, trust):
    (person,) = case.go_live()
    put_completion(trust, "1.csv", trust.account("123456"))
    trust.run_nights()
    skip_days(trust, 7)
    trust.run_nights()
    case.expect("Correct the learner's ID number in the LMS, and send the completion again under its reference.")

    put_completion(trust, "2.csv", trust.account(person))
    trust.run_nights(2)
    assert trust.esr.days(person, FIRE) == [trust.ago(20)]


@row(IssueKind.MISSING_IN_LMS)
def upload_files_that_nobody_submits(case, trust):
    upload = {"driver": "totara-graphql", "routes": {"learning": "totara-completion-upload"}}
    reports = {"completions_profile": "totara-certification-report"}
    trust.settings["lms"] = UNTHROTTLED | trust.lms.lms_settings | upload | reports
    folder, totara = trust.folder / trust.vpd, trust.lms.totara
    (folder / "from-lms").mkdir(exist_ok=True)
    person = employ_trained(trust)
    trust.run_nights()
    assign_everyone(trust)

    def export_report():
        skip_days(trust, 2)
        totara.write_certification_report(folder / "from-lms" / f"report-{trust.clock.today()}.csv")
        trust.run_nights()

    for _ in range(3):
        export_report()
    case.expect("Check that the files are being submitted")

    for path in sorted((folder / "completion-upload/ready").iterdir()):
        totara.upload_completions(path.read_bytes(), settings=UploadSettings(action=1))
        totara.run_adhoc()
        path.unlink()
    export_report()
    case.assert_trained(person, FIRE, trust.ago(30))


@row(IssueKind.LMS_COMPLETIONS)
def surge_from_esr(case, trust):
    (person,) = case.go_live()
    trust.settings["surges"] = HOLD_EVERY_COMPLETION
    trust.esr.add(person, FIRE, trust.ago(-1))
    trust.run_nights()
    case.expect("Then approve or reject the training.")

    decide(trust, "approve", "lms-completions")
    trust.run_nights()
    case.assert_trained(person, FIRE, trust.ago(-1))


@row(IssueKind.ESR_COMPLETIONS)
def prior_learning(case, trust):
    newcomer, trained, established = [trust.employ() for _ in range(3)]
    earlier, day = trust.ago(300), trust.ago(20)
    for person in (trained, established):
        trust.esr.add(person, RESUSCITATION, earlier)
    trust.lms.add_account(trust.account(established))  # so ESR's record is never copied to the LMS
    trust.lms.complete_course(trust.account(established), "RESUS", day, "rpl")
    case.go_live(0)
    assign_everyone(trust)
    for person in (newcomer, trained):
        trust.lms.complete_course(trust.account(person), "RESUS", day, "rpl")
    trust.run_nights()
    case.expect("Then approve or reject the completions.")

    in_esr = f"ESR has {earlier} to {add_years(earlier, 1)}"
    shown = {change["person_id"]: change["before"] for change in decide(trust, "approve", "esr-completions")}
    assert shown == {newcomer: "not sent", trained: in_esr, established: in_esr}
    trust.run_nights(2)
    assert [trust.esr.days(person, RESUSCITATION)[-1] for person in shown] == [day] * 3


@row(IssueKind.ESR_WITHDRAWALS, verdict="approve")
@row(IssueKind.ESR_WITHDRAWALS, verdict="reject")
def pass_that_the_lms_lost(case, trust, verdict):
    trust.settings["reconciliation"] = HOLD_EVERY_WITHDRAWAL
    person = send_pass(case, trust)
    trust.lms.remove(trust.account(person), "FIRE", trust.ago(20))
    trust.run_nights()
    case.expect("Then approve or reject the withdrawals.", runbook="Rejecting keeps them there and writes them back")

    decide(trust, verdict, "esr-withdrawals")
    trust.run_nights(2)
    case.assert_trained(person, FIRE, *[] if verdict == "approve" else [trust.ago(20)])


@row(IssueKind.LMS_WITHDRAWALS, verdict="approve")
@row(IssueKind.LMS_WITHDRAWALS, verdict="reject")
def training_that_esr_deleted(case, trust, verdict):
    trust.settings["reconciliation"] = HOLD_EVERY_WITHDRAWAL
    person = employ_trained(trust)
    case.go_live(0)
    trust.esr.delete(*trust.esr.elements(person, FIRE))
    trust.run_nights()
    case.expect("Then approve or reject the withdrawals.")

    decide(trust, verdict, "lms-withdrawals")
    if verdict == "reject":
        trust.esr.add(person, FIRE, trust.ago(30))
    trust.run_nights()
    case.assert_trained(person, FIRE, *[] if verdict == "approve" else [trust.ago(30)])


@row(IssueKind.ASSIGNMENT_REMOVALS, verdict="approve")
@row(IssueKind.ASSIGNMENT_REMOVALS, verdict="reject")
def assignments_that_the_bridge_made(case, trust, verdict):
    trust.settings["lms"] = UNTHROTTLED | trust.lms.lms_settings | {"plugin": {"assign": True}}
    person = employ_trained(trust)
    case.go_live(0)
    assign_everyone(trust)
    trust.settings["lms"]["plugin"] = {"assign": False}
    trust.run_nights()
    case.expect("Then approve or reject the removals.")

    decide(trust, verdict, "assignment-removals")
    trust.run_nights()
    case.assert_trained(person, FIRE, trust.ago(30))
    assert trust.lms.required_of(trust.account(person)) == {"FIRE"}
