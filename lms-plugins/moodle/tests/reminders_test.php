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
