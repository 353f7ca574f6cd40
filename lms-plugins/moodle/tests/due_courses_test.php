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
 * Tests that no page or message asks a learner to renew a course that she cannot or need not take.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 * @covers     \local_esrbridge\due_courses
 */
final class due_courses_test extends tests\testcase {
    /**
     * Returns what has become of a course, and whether the site sends reminders or else announces resets.
     *
     * @return array
     */
    public static function changes_provider(): array {
        $cases = [];
        foreach (['nothing', 'hidden', 'replaced', 'ended', 'unenrolled', 'ID number moved'] as $change) {
            $cases["$change, reminders"] = [$change, true];
            $cases["$change, reset message"] = [$change, false];
        }
        return $cases;
    }

    /**
     * Every surface gives the same answer, in the renewal days and after the expiry.
     *
     * @dataProvider changes_provider
     * @param string $change
     * @param bool $reminds
     */
    public function test_every_surface(string $change, bool $reminds): void {
        site_options::set(site_options::REMINDERS, $reminds);
        set_config('local_esrbridge_reset_disable', 0, 'message');
        $course = $this->create_course();
        $nurse = $this->create_learner();
        $this->take_quiz($nurse, $this->add_quiz($course));
        $this->pass_days(300);
        $this->run_night();
        $isdue = $change === 'nothing';
        $sink = $this->redirectMessages();

        $this->change($course, $nurse, $change);
        $this->assertSame($isdue, early_renewal::is_open(ledger::load($nurse->id, $course->id)));

        foreach (['Valid until' => 10, 'Expired on' => 60] as $validity => $days) {
            $this->pass_days($days);
            $this->change($course, $nurse, $change);
            $this->run_night();

            $notice = $this->read_notice($nurse, $course);
            $status = $this->read_statuses($nurse)[$course->fullname] ?? '';
            $this->assertSame(array_fill_keys(['notice', 'record', 'message'], $isdue) + ['calendar' => $isdue && $reminds], [
                'notice' => (bool) preg_match('/take this course again|Still to do|Start my/', $notice),
                'record' => (bool) preg_match('/due/i', $status),
                'message' => $sink->count() > 0,
                'calendar' => (bool) renewal_calendar::list_users(),
            ]);
            $this->assertStringContainsString($validity, $notice);
        }
        $this->assertMatchesRegularExpression('/^(Expired|$)/', $status);
        $this->assertFalse(course_notice::load($nurse->id, $course->id)->is_reassuring());
    }

    public function test_a_teacher_can_still_decide_on_work_in_a_hidden_course(): void {
        global $DB;
        $course = $this->create_course();
        $practical = $this->add_assignment($course);
        $nurse = $this->create_learner();
        $this->enrol($nurse, $course->id);
        $this->mark($nurse, $practical);
        $this->pass_days(200);
        $DB->set_field('grade_items', 'timemodified', time() - YEARSECS); // Or the mark would look rescaled.
        $this->mark($nurse, $practical);
        $this->run_night();
        $read = fn() => array_column(renewals_page::export($course->id, [$nurse->id => $nurse])['rows'], 'canbedue');
        $this->assertSame([true], $read());

        $this->change($course, $nurse, 'hidden');

        $this->assertSame([false], $read());
    }

    /**
     * Changes a course or an enrolment. The bridge keeps calling, so its list of mappings stays fresh.
     *
     * @param \stdClass $course
     * @param \stdClass $user
     * @param string $change
     */
    private function change(\stdClass $course, \stdClass $user, string $change): void {
        global $DB;
        $state = in_array($change, ['replaced', 'ended']) ? $change : '';
        mappings::save('999-', json_encode(['mappings' => [['id' => $course->id, 'state' => $state]]]));
        if ($change === 'hidden') {
            course_change_visibility($course->id, false);
        } else if ($change === 'unenrolled') {
            $DB->delete_records('user_enrolments', ['userid' => $user->id]);
        } else if ($change === 'ID number moved' && get_course($course->id)->idnumber !== '') {
            update_course((object) ['id' => $course->id, 'idnumber' => '']);
            $this->create_course($course->idnumber, null);
        }
    }
}
