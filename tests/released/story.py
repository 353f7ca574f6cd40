"""The story whose folder a release records: five trusts on one Totara, which use as many features as possible.

It ends with one of everything on hold and nothing else left to do, so the next night must write nothing.
"""

from datetime import date, timedelta
from types import SimpleNamespace

import yaml

from tests.acceptance.established import add_old_account
from tests.acceptance.site_interface import SiteJob
from tests.acceptance.trust import FIRE, LOCAL, RESUSCITATION, SAFEGUARDING, Trust
from tests.released import catalogue_trust, listed_trust

WHY = ("--why", "agreed with the trust")
FIRST_DAY = date(2026, 2, 26)
"""February ends during the story, so its figures are stored."""
STAFF = (
    "linked", "doubtful", "corrected", "withdrawn", "leaver", "erased", "returner", "shared", "held_leaver", "notice",
    "arrived", "confirmed", "readmitted", "recalled", "exempted",
)  # fmt: skip


def run_story(trust: Trust, planning: Trust, merging: Trust, listed: Trust, changing: Trust) -> dict[str, str]:
    """Run the story, and return the IDs that ``list_read_commands`` needs.

    ``trust`` goes live. ``planning`` shares its site and stays in plan mode. ``merging`` merges into it.
    ``listed`` has a staff list, and ``changing`` sees changes of the catalogue.
    """
    trust.clock.set(trust.clock.now() - (trust.first_day - FIRST_DAY))
    for each in (trust, planning, merging, listed, changing):
        each.first_day = FIRST_DAY
    trust.agree(listed, "shared-site")
    trust.agree(changing, "shared-site")
    listed_people = listed_trust.set_up(listed)
    learners = catalogue_trust.set_up(changing)
    people = _set_up(trust, planning, merging)
    listed_trust.send_staff_list(listed, listed_people)
    catalogue_trust.add_course(changing, learners)
    _go_live(trust, planning, merging, people)
    catalogue_trust.settle_course(changing)
    _change_people_and_training(trust, planning, merging, people)
    catalogue_trust.edit_id_number(changing)
    _correct_and_erase(trust, people)
    catalogue_trust.leave_change_open(changing, learners)
    _hold_changes(trust, planning, merging, people)
    names = _leave_work_open(trust, planning, people)
    listed_trust.leave_work_open(listed)
    return names | {"person": people.corrected, "linked": people.linked, "leaver": people.leaver}


def _set_up(trust, planning, merging):
    trust.agree(planning, "shared-site")
    merging.agree(trust, "merger", "old", "new")
    trust.lms.define_field("staffgroup")
    trust.settings |= {
        "name": "Example Hospital",
        "mode": "plan",
        "accounts": {
            "link": {"by": "auto"},
            "jobs": True,
            "fields": [{"from": "staff_group", "to": "staffgroup"}],
            "max_suspensions_percent": 100,
        },
        "retention": {"leavers_days": 365, "dead_letters_days": 90, "max_erasures": 20},
    }
    _add_console_token(trust)
    planning.settings |= {"name": "Example Community Trust", "mode": "plan"}
    merging.settings["name"] = "Example Cottage Hospital"
    trust.esr.accept_earlier_training()

    people = SimpleNamespace(**{name: trust.employ() for name in STAFF})
    people.planned, people.transferred = planning.employ(), merging.employ()
    people.starter = trust.esr.add_applicant(trust.first_day + timedelta(days=40))
    people.old_account = add_old_account(trust, people.linked)
    trust.lms.add_job(people.old_account, SiteJob("J-17", "Porter", trust.ago(3000)))
    trust.lms.complete(people.old_account, "RESUS", trust.ago(100))
    add_old_account(trust, people.doubtful, first_name="Jo", last_name="Maidenname")
    add_old_account(trust, people.confirmed, first_name="Chris", last_name="Otherperson")
    trust.lms.add_account("X1", "visitor", "Visitor", "Zzyzx")
    people.elements = {name: trust.esr.add(getattr(people, name), FIRE, trust.ago(40)) for name in (*STAFF, "starter")}
    trust.esr.add(people.linked, LOCAL, trust.ago(30))
    planning.esr.add(people.planned, SAFEGUARDING, trust.ago(50))
    merging.esr.add(people.transferred, SAFEGUARDING, trust.ago(60))
    trust.write_register(
        [{"reference": "V1", "kind": "volunteer", "first_name": "Sam", "last_name": "Helper", "start": "2020-01-01"}]
    )
    trust.run_nights()
    return people


def _add_console_token(trust):
    token = trust.folder / "secrets" / "anna"
    token.parent.mkdir()
    token.write_text("an-invented-token-that-opens-nothing-0001", encoding="utf-8")
    token.chmod(0o600)
    grants = [{"trust": trust.vpd, "roles": ["operator"]}]
    trust.console_settings["tokens"] = [{"name": "anna", "token_file": "secrets/anna", "grants": grants}]


def _go_live(trust, planning, merging, people):
    table = trust.folder.parent / "numbers.csv"
    table.write_text(
        f"Old person ID,New person ID,Confirm\n{people.transferred},{people.arrived},yes\n", encoding="utf-8"
    )
    trust.run("accounts merger import", table, *WHY)
    trust.apply_mappings(accept=[{"max_age_months": 36}], on_removal="withdraw", dates={"achieved": "date-from"})
    rules = [{"subject": "fire_safety"}, {"competence_id": RESUSCITATION}]
    _import_requirements(trust, [*rules, {"subject": "information_governance", "non_staff": ["volunteer"]}])
    trust.run("requirements apply", "--checksum", trust.run("requirements preview")["checksum"], *WHY)
    [question] = (match for match in trust.run("accounts matches") if match["person_id"] == people.confirmed)
    trust.run("accounts link", people.confirmed, question["candidates"][0]["lms_id"], "--confirm", *WHY)
    earlier = trust.folder.parent / "earlier.csv"
    earlier.write_text("Month,Overall,Fire safety\nDecember 2025,86.4,88.0\nJanuary 2026,87.1,88.3\n", encoding="utf-8")
    trust.run("reports import", earlier, "--source", "People committee papers", *WHY)
    _apply_stages(trust, "accounts", "training", "completions")
    _apply_stages(planning, "accounts")
    trust.run("go-live start", *WHY)
    for person in (people.corrected, people.withdrawn, people.leaver, people.notice):
        trust.lms.complete(trust.account(person), "RESUS", trust.ago(20))
    trust.lms.complete(trust.account(people.recalled), "SGA", trust.ago(20))
    trust.lms.complete(trust.account("N-V1"), "FIRE", trust.ago(20))
    for person in (people.erased, people.readmitted, people.returner):
        trust.esr.terminate(person, trust.clock.today())
    trust.run_nights()


def _change_people_and_training(trust, planning, merging, people):
    today = trust.clock.today()
    people.returned = trust.esr.add_employee(today, same_person_as=people.returner)
    people.second_post = planning.esr.add_employee(today, same_person_as=people.shared)
    merging.esr.terminate(people.transferred, today)
    trust.esr.terminate(people.leaver, today)
    trust.esr.terminate(people.notice, today + timedelta(days=30))
    trust.esr.edit(people.elements["corrected"], date_from=trust.ago(400))
    trust.run("files request", *WHY)
    exemption = ("fire_safety", "--until", today + timedelta(days=90), "--reason", "Restricted duties", "--json")
    trust.run("requirements exemptions add", people.exempted, *exemption)
    trust.run_nights()


def _correct_and_erase(trust, people):
    trust.run("people same", people.returner, people.returned, *WHY)
    trust.esr.delete(people.elements["withdrawn"])
    trust.lms.redate(trust.account(people.corrected), "RESUS", trust.ago(20), trust.ago(25))
    trust.lms.remove(trust.account(people.withdrawn), "RESUS", trust.ago(20))
    trust.lms.edit_account(trust.account(people.corrected), last_name="Mistyped")
    trust.lms.edit_account(trust.account(people.confirmed), first_name="Kit")
    for person in (people.erased, people.readmitted):
        trust.run("people erase", person, "--yes", "--json", *WHY)
    trust.run_nights()
    trust.run("people readmit", people.readmitted, *WHY)
    trust.run("reconciliation undo", people.confirmed, *WHY)
    trust.run("completions recall open", "--course", "SGA", "--origin", "lms", *WHY)
    _decide_hold(trust, "approve", "recall-1")
    trust.run("reports months restate", "2026-02", "--json", *WHY)
    trust.run_nights()


def _hold_changes(trust, planning, merging, people):
    today = trust.clock.today()
    trust.settings["accounts"] |= {"max_suspensions_percent": 0, "max_suspensions_always": 0}
    trust.settings["reconciliation"] = {"max_changes_percent": 0, "max_changes_always": 0}
    trust.settings["people"] = {"exclude": {"staff_groups": ["Students"]}}
    trust.esr.terminate(people.held_leaver, today)
    trust.esr.delete(people.elements["linked"])
    for person in (people.notice, people.held_leaver):  # these are copies of ESR's records
        trust.lms.redate(trust.account(person), "FIRE", trust.ago(40), trust.ago(45))
    trust.lms.remove(trust.account(people.notice), "RESUS", trust.ago(20))
    trust.lms.edit_account(trust.account(people.withdrawn), last_name="Mistyped")
    people.duplicate = trust.esr.add_employee(today, same_person_as=people.corrected)
    trust.esr.end_competence(SAFEGUARDING, trust.ago(10))
    trust.lms.complete(people.old_account, "SGA", trust.ago(5))
    trust.lms.complete_course(trust.account(people.exempted), "RESUS", trust.ago(5), "rpl")
    planning.lms.complete(planning.account(people.planned), "FIRE", trust.ago(5))
    _write_completions(
        trust,
        *(f"C{number},{trust.account(people.shared)},FIRE,last Tuesday" for number in range(3)),
        f"C3,{trust.account('9999999')},FIRE,{trust.ago(3)}T10:00",
    )
    # This file never arrives, so the next one is held.
    merging.esr.write_changes(trust.folder.parent / "lost", today + timedelta(days=1), with_faults=False)
    trust.run_nights()


def _leave_work_open(trust, planning, people):
    trust.lms.complete(trust.account(people.corrected), "FIRE", trust.clock.today())  # unconfirmed at the end
    trust.run_nights()
    held, replayed, discarded = (letter["id"] for letter in trust.run("dead list", "--json"))
    trust.run("dead hold", held, "--until", trust.clock.today() + timedelta(days=20), *WHY)
    trust.run("dead edit", replayed, "--set", "method=classroom", *WHY)
    trust.run("dead discard", discarded, *WHY)
    trust.run("dead plan", replayed, *WHY)
    _decide_hold(trust, "approve", f"suspensions-{trust.first_day + timedelta(days=33)}")
    _decide_hold(trust, "reject", "repairs")
    trust.run("reconciliation accept", trust.run("reconciliation list")[0]["id"], *WHY)
    trust.run("admin acknowledge", "duplicates", *WHY, code=None)
    trust.run("mappings add", "--competence-id", LOCAL, "--certification", "SGA", *WHY)
    _import_requirements(trust, [{"subject": "fire_safety"}])
    planning.run("go-live plan", "--json", code=None)
    return {"letter": held, "file": min((trust.folder / trust.vpd / "from-esr").glob("*_CSF_*")).name}


def _decide_hold(trust, verdict, hold):
    checksum = trust.run("approvals show", hold, "--json", code=None)["checksum"]
    trust.run(f"approvals {verdict}", hold, "--checksum", checksum, "--json", *WHY, code=None)


def _write_completions(trust, *rows):
    path = trust.folder / trust.vpd / "from-lms" / "completions.csv"
    path.parent.mkdir(exist_ok=True)
    lines = ("reference,user_idnumber,certification_idnumber,completed_at", *rows)
    path.write_text("".join(f"{line}\n" for line in lines), encoding="utf-8")


def _apply_stages(trust, *stages):
    trust.run("go-live plan", "--json", code=None)
    for stage in stages:
        trust.run("go-live apply", "--stage", stage, "--json", *WHY, code=None)  # an open question gives exit code 1


def _import_requirements(trust, rules):
    draft = trust.folder.parent / "requirements.yaml"
    draft.write_text(yaml.safe_dump({"esr_requirements": "added", "rules": rules}), encoding="utf-8")
    trust.run("requirements import", draft, *WHY)


def list_read_commands(names: dict[str, str]) -> list[str]:
    """Return the command lines whose output is recorded. None of them changes another's output."""
    of_live_trust = (
        "reports audit FOLDER --json", "reports compliance FOLDER --format json",
        "reports compliance FOLDER --format json --list all",
        "reports compliance FOLDER --format json --matrix person", "reports starters FOLDER --json",
        "admin nights show FOLDER --json",
        "dead list FOLDER --json", "dead groups FOLDER --json", "dead show FOLDER {letter}", "dead audit FOLDER",
        "dead runs FOLDER", "files list FOLDER --json", "files show FOLDER {file}", "files line FOLDER {file} 2",
        "files requests FOLDER", "people show FOLDER {person}", "people due FOLDER", "people duplicates FOLDER",
        "people links FOLDER", "people restriction show FOLDER", "people retention FOLDER --json",
        "people erase FOLDER {leaver} --json", "accounts show FOLDER {linked}", "accounts waiting FOLDER",
        "accounts matches FOLDER", "accounts unmatched FOLDER", "accounts decisions FOLDER",
        "accounts upcoming FOLDER", "accounts merger show FOLDER", "reconciliation show FOLDER",
        "reconciliation list FOLDER --view repairs", "mappings show FOLDER", "mappings history FOLDER",
        "mappings explain FOLDER {person}", "mappings missing FOLDER", "mappings check FOLDER",
        "mappings preview FOLDER", "requirements check FOLDER --json", "requirements history FOLDER",
        "requirements preview FOLDER", "completions list FOLDER", "completions show FOLDER --person {person}",
        "completions files FOLDER", "completions night FOLDER", "completions refused FOLDER",
        "approvals list FOLDER --json",
        "approvals show FOLDER repairs --json", "go-live status FOLDER --json", "go-live wards FOLDER --json",
        "reconciliation overwritten FOLDER --json", "reports imports FOLDER --json",
        "reports compliance FOLDER --pack --format json", "reports months list FOLDER --json",
        "requirements exemptions list FOLDER --json", "completions worklist FOLDER --json",
        "completions recall list FOLDER --json", "completions recall show FOLDER 1 --json",
        "approvals show FOLDER esr-completions --json", "reports differences FOLDER --json",
        "tasks list FOLDER --json", "reports outcomes FOLDER --json",
    )  # fmt: skip
    return [
        "check FOLDER --json",
        *(f"{command.format(**names)} --trust 901" for command in of_live_trust),
        *(f"{command} --trust 904" for command in listed_trust.READ_COMMANDS),
        *(f"{command} --trust 905" for command in catalogue_trust.READ_COMMANDS),
    ]
