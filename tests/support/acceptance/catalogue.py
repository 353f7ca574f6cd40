"""What the stories of the catalogue and of fates do and read."""

from collections import Counter

from tests.support.acceptance.holds import WHY

TO_LMS, TO_ESR = "esr-training-counts", "lms-training-reaches-esr"
CAUSE = "catalogue-changed"


def list_tasks(trust):
    return trust.run("tasks list", "--json")["tasks"]


def get_only_task(trust):
    tasks = list_tasks(trust)
    assert [task["what"] for task in tasks] == [CAUSE], [task["text"] for task in tasks]
    return tasks[0]


def list_misses(trust):
    misses = trust.run("reports outcomes", "--json")
    return {(miss["person_id"], miss["outcome"], miss["subject"], miss["cause"]) for miss in misses}


def count_fates(trust, outcome):
    (figures,) = [item for item in trust.report["trusts"][trust.vpd]["outcomes"] if item["outcome"] == outcome]
    fates = Counter({item["rule"] or item["fate"]: item["number"] for item in figures["fates"]})
    assert fates.total() == figures["records"]
    return dict(fates)


def settle(trust, *answers):
    for answer in answers:
        trust.run("mappings settle", *answer.split(), *WHY)
    assert not trust.run("mappings apply", *WHY).get("questions")


def assign(trust, people, *certifications):
    for person in people:
        for certification in certifications:
            trust.lms.assign(trust.account(person), certification)


def replace(trust, people, old, new):
    for person in people:
        trust.lms.unassign(trust.account(person), old)
    assign(trust, people, new)
