<?php
// This file is part of the ESR Bridge plugin for Moodle.
//
// This plugin is free software: you can redistribute it and/or modify
// it under the terms of the GNU General Public License as published by
// the Free Software Foundation, either version 3 of the License, or
// (at your option) any later version.
//
// This plugin is distributed in the hope that it will be useful,
// but WITHOUT ANY WARRANTY; without even the implied warranty of
// MERCHANTABILITY or FITNESS FOR A PARTICULAR PURPOSE.  See the
// GNU General Public License for more details.
//
// You should have received a copy of the GNU General Public License
// along with this plugin.  If not, see <https://www.gnu.org/licenses/>.

namespace local_esrbridge;

/**
 * Tests who is reminded of a renewal, and how.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 * @covers     \local_esrbridge\reminders
 * @covers     \local_esrbridge\renewal_calendar
 * @covers     \local_esrbridge\renewal_list
 */
final class reminders_test extends tests\testcase {
    public function test_one_message_names_all_courses_and_is_not_repeated(): void {
        $nurse = $this->create_learner();
        $fire = $this->add_copy($nurse, 'FIRE', 59);
        $moving = $this->add_copy($nurse, 'MOVING', 63);
        $later = $this->add_copy($nurse, 'LATER', 200);
        $sink = $this->redirectMessages();

        for ($night = 0; $night < 6; $night++) {
            $this->run_night();
            $this->pass_days(1);
        }

        $this->assertSame(['Please renew 2 of your courses'], array_column($sink->get_messages(), 'subject'));
        $text = $sink->get_messages()[0]->fullmessage;
        $this->assertStringContainsString("/course/view.php?id=$fire->id\n", $text);
        $this->assertStringContainsString("/course/view.php?id=$moving->id\n", $text);
        $this->assertStringNotContainsString("/course/view.php?id=$later->id\n", $text);
    }

    public function test_going_live_shows_what_is_open_and_sends_nothing_until_the_next_reminder(): void {
        $nurse = $this->create_learner(ismanaged: false);
        $course = $this->create_course();
        $this->take_quiz($nurse, $this->add_quiz($course));
        $this->pass_days(306);
        $sink = $this->redirectMessages();
        $this->run_night();
        $this->pass_days(14);
        $this->assertSame([], $this->read_timeline($nurse));

        $this->call('set_managed', ['rows' => [['user' => $nurse->idnumber]], 'managed' => true, 'planned' => true]);
        $this->run_night();
        $this->assertSame(0, $sink->count());
        $this->assertCount(1, $this->read_timeline($nurse));

        $this->pass_days(17);
        $this->run_night();
        $this->assertSame(["Please renew $course->fullname"], array_column($sink->get_messages(), 'subject'));
    }

    public function test_the_timeline_keeps_an_expired_course_until_it_is_renewed(): void {
        $nurse = $this->create_learner();
        $colleague = $this->create_learner('RX1-2');
        $course = $this->create_course();
        $quiz = $this->add_quiz($course);
        $this->enrol($colleague, $course->id);
        $this->take_quiz($nurse, $quiz);
        $this->pass_days(500);
        $this->run_night();
        $this->assertStringStartsWith("$course->fullname: expired on", $this->read_timeline($nurse)[0]);
        $this->assertSame([], $this->read_timeline($colleague));

        $this->take_quiz($nurse, $quiz);
        work_checks::run($nurse->id, 0);

        $this->assertSame([], $this->read_timeline($nurse));
    }

    public function test_training_that_only_came_from_esr_is_never_overdue(): void {
        $doctor = $this->create_learner();
        $this->add_copy($doctor, 'FIRE', 20);
        $this->run_night();
        $this->assertCount(1, $this->read_timeline($doctor));

        $this->pass_days(30);
        $this->run_night();

        $this->assertSame([], $this->read_timeline($doctor));
    }

    public function test_nobody_is_asked_to_renew_what_they_cannot_open(): void {
        global $DB;
        [$suspended, $hidden, $ended] = array_map($this->create_learner(...), ['RX1-1', 'RX1-2', 'RX1-3']);
        $this->add_copy($suspended, 'A', 30);
        $DB->set_field('user', 'suspended', 1, ['id' => $suspended->id]);
        $DB->set_field('course', 'visible', 0, ['id' => $this->add_copy($hidden, 'B', 30)->id]);
        $this->add_copy($ended, 'C', 30);
        $DB->set_field('user_enrolments', 'timeend', time() - 1, ['userid' => $ended->id]);
        $sink = $this->redirectMessages();

        $this->run_night();

        $this->assertSame([0, []], [$sink->count(), renewal_calendar::list_users()]);
    }

    public function test_turning_reminders_off_removes_the_events_and_tells_the_bridge(): void {
        $this->add_copy($this->create_learner(), 'FIRE', 31);
        $this->run_night();
        $this->assertCount(1, renewal_calendar::list_users());
        $this->assertTrue($this->call('get_site')['reminds']);
        $sink = $this->redirectMessages();

        site_options::set(site_options::REMINDERS, false);
        $this->pass_days(1);
        $this->run_night();

        $this->assertSame([0, []], [$sink->count(), renewal_calendar::list_users()]);
        $this->assertFalse($this->call('get_site')['reminds']);
    }

    /**
     * Returns the days until a course's last valid one.
     *
     * @return array
     */
    public static function expiries_provider(): array {
        return ['in seven weeks' => [48], 'this week' => [3], 'long ago' => [-100]];
    }

    /**
     * The timeline's default view has the course, under the day that its name gives.
     *
     * @dataProvider expiries_provider
     * @param int $days
     */
    public function test_the_timeline_has_one_date(int $days): void {
        global $CFG, $DB;
        require_once($CFG->dirroot . '/calendar/externallib.php');
        require_once(__DIR__ . '/../lib.php');
        $nurse = $this->create_learner();
        $this->take_quiz($nurse, $this->add_quiz($this->create_course()));
        $this->pass_days(365 - $days);
        $this->run_night();
        $day = clock::display($DB->get_field(ledger::TABLE, 'timeexpires', []));
        $function = \core_external\external_api::external_function_info('core_calendar_get_action_events_by_timesort');

        foreach (['99', 'Pacific/Auckland', 'America/Lima'] as $nurse->timezone) {
            $this->setUser($nurse);
            \core_calendar\local\event\container::reset_caches();
            $week = [clock::add(time(), '0 day'), clock::add(time(), '7 day')];
            [$event] = local_esrbridge_override_webservice_execution($function, $week)->events;

            $this->assertStringEndsWith($day, $event->name);
            $shown = array_map(fn($time) => userdate($time, '%d %B %Y'), [$event->timeusermidnight, $event->timesort]);
            $this->assertSame([$day, $day, $days < 0], [...$shown, $event->overdue]);
        }
    }

    /**
     * Returns whether the site sends reminders, or else announces resets.
     *
     * @return array
     */
    public static function messages_provider(): array {
        return ['a reminder' => [true], 'the message about a reset' => [false]];
    }

    /**
     * Addresses are links, and names are text.
     *
     * @dataProvider messages_provider
     * @param bool $reminds
     */
    public function test_a_message_has_links(bool $reminds): void {
        global $CFG, $DB;
        [$nurse, $course] = $this->create_due($reminds);
        $DB->set_field('user', 'firstname', '<i>Sam</i>', ['id' => $nurse->id]);
        $DB->set_field('course', 'fullname', 'Fire & smoke https://elsewhere.example', ['id' => $course->id]);
        $sink = $this->redirectEmails();

        $this->run_night();

        $url = "$CFG->wwwroot/course/view.php?id=$course->id";
        $html = $DB->get_field('notifications', 'fullmessagehtml', ['component' => 'local_esrbridge']);
        $this->assertStringContainsString("<a href=\"$url\">", $html);
        $this->assertMatchesRegularExpression('~&lt;i&gt;Sam.*Fire &amp; smoke https://elsewhere~s', $html);
        $this->assertStringContainsString("<a href=\"$url\">", quoted_printable_decode($sink->get_messages()[0]->body));
    }

    public function test_the_message_about_a_user_name_links_to_the_login_page(): void {
        global $CFG;
        $nurse = $this->create_learner();
        $sink = $this->redirectEmails();

        login_messages::send([['user' => $nurse->idnumber, 'kind' => 'username']]);

        $body = quoted_printable_decode($sink->get_messages()[0]->body);
        $this->assertStringContainsString("<a href=\"$CFG->wwwroot/login/\">", $body);
    }

    /**
     * Returns the kind of message, why its e-mail fails, what happens before the next try, and the e-mails that go.
     *
     * @return array
     */
    public static function failures_provider(): array {
        $cases = [];
        foreach (self::messages_provider() as $name => [$reminds]) {
            $cases["$name, the mailer"] = [$reminds, 'mailer', '', 1];
            $cases["$name, the address"] = [$reminds, 'address', '', 1];
            $cases["$name, renewed meanwhile"] = [$reminds, 'mailer', 'renewed', 0];
            $cases["$name, hidden meanwhile"] = [$reminds, 'mailer', 'hidden', 0];
        }
        return $cases;
    }

    /**
     * An e-mail that failed is sent once it can be, unless it is no longer true. The notification is not repeated.
     *
     * @dataProvider failures_provider
     * @param bool $reminds
     * @param string $fault
     * @param string $meanwhile
     * @param int $expected
     */
    public function test_a_failed_email(bool $reminds, string $fault, string $meanwhile, int $expected): void {
        global $CFG, $DB;
        [$nurse, $course, $quiz] = $this->create_due($reminds);
        $sink = $this->redirectEmails();
        // The mailer refuses a sender without a domain.
        $CFG->handlebounces = $fault === 'mailer';
        [$CFG->mailprefix, $CFG->maildomain] = ['mdl+', ''];
        $DB->set_field('user', 'email', $fault === 'address' ? 'nurse at trust' : $nurse->email, ['id' => $nurse->id]);

        $this->run_nights(2);
        $this->assertSame(0, $sink->count());
        $CFG->handlebounces = false;
        $DB->set_field('user', 'email', $nurse->email, ['id' => $nurse->id]);
        match ($meanwhile) {
            'renewed' => $this->take_quiz($nurse, $quiz),
            'hidden' => course_change_visibility($course->id, false),
            '' => null,
        };
        $this->run_nights(3);

        $this->assertCount($expected, preg_grep('/please/i', array_column($sink->get_messages(), 'subject')));
        $this->assertSame(1, $DB->count_records('notifications', ['component' => 'local_esrbridge']));
    }

    /**
     * Returns a learner whose course is reset tonight, with the course and its quiz.
     *
     * @param bool $reminds whether the site sends reminders, or else announces resets
     * @return array
     */
    private function create_due(bool $reminds): array {
        site_options::set(site_options::REMINDERS, $reminds);
        set_config('local_esrbridge_reset_disable', 0, 'message');
        $nurse = $this->create_learner();
        $course = $this->create_course();
        $quiz = $this->add_quiz($course);
        $this->take_quiz($nurse, $quiz);
        $this->pass_days(300);
        $this->run_night();
        $this->pass_days(10);
        return [$nurse, $course, $quiz];
    }

    /**
     * Runs the nightly task on several days, and ignores what Moodle prints about failed e-mails.
     *
     * @param int $count
     */
    private function run_nights(int $count): void {
        ob_start();
        try {
            for ($night = 0; $night < $count; $night++) {
                $this->run_night();
                $this->pass_days(1);
            }
        } finally {
            ob_end_clean();
            $this->resetDebugging();
        }
    }

    /**
     * Creates a course in which a learner has training from ESR.
     *
     * @param \stdClass $user
     * @param string $idnumber
     * @param int $days until its last valid day
     * @return \stdClass
     */
    private function add_copy(\stdClass $user, string $idnumber, int $days): \stdClass {
        $course = $this->create_course($idnumber, 24);
        $this->add_page($course);
        $this->record_from_esr($user, $course, $days - 365, $days);
        return $course;
    }

    /**
     * Returns the names of the events that the dashboard's timeline shows by default.
     *
     * @param \stdClass $user
     * @return string[]
     */
    private function read_timeline(\stdClass $user): array {
        return $this->run_as($user, function (): array {
            \core_calendar\local\event\container::reset_caches();
            $today = usergetmidnight(time());
            $events = \core_calendar\local\api::get_action_events_by_timesort($today, $today + 7 * DAYSECS);
            return array_map(fn($event) => $event->get_name(), $events);
        });
    }
}
