"""The settings page names the recipients that notifications do not reach."""

from services.console.notifications.notifier import Notifier
from shared.config.console import ConsoleSettings
from tests.service.console.web.rig import ADDRESS, open_console_rig
from tests.support.notifications import run_mail_server
from tests.support.trust_settings import build_trust_config


async def test_a_trust_sees_its_failing_recipient_but_no_address_of_the_hosting_team(module_database, passwords):
    with run_mail_server() as mailbox:
        mailbox.replies = {"gone@trust.example": "550 no such user", "ops@host.example": "451 later"}
        console = ConsoleSettings(address=ADDRESS, mail=mailbox.settings, notify=[{"mail": ["ops@host.example"]}])
        trust = build_trust_config(vpd="991", notify=[{"mail": ["esr@trust.example", "gone@trust.example"]}])
        async with open_console_rig(module_database, passwords["console"], console=console) as pages:
            site = pages.site
            object.__setattr__(site, "config", site.config.model_copy(update={"trusts": (trust,)}))
            notifier = Notifier(site.work, site.config, site.client, None)
            await notifier.test_channels("991")
            await notifier.test_channels("*")
            await pages.sign_in("operator")
            page = (await pages.browser.get("/trusts/991/settings")).text
    section = page.partition("Undelivered notifications")[2].partition("</section>")[0]
    assert "gone@trust.example" in section
    assert "the mail server returned 550 for the address" in section
    assert "console.notify.0 (mail)" in section
    assert "esr@trust.example" not in section
    assert "ops@host.example" not in page
