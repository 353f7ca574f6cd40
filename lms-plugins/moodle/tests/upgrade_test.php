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
 * Tests that a site which is upgraded from 6.0 behaves as a new one, and that its old work is not judged again.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 * @covers     ::xmldb_local_esrbridge_upgrade
 */
final class upgrade_test extends tests\testcase {
    /** @var int The version of release 6.0. */
    private const VERSION = 2027010500;

    /**
     * Returns a site's settings, and its reminders and renewal days after the upgrade.
     *
     * @return array
     */
    public static function options_provider(): array {
        $from5 = ['timeupgraded' => 1, 'gradebookmarksfrom' => 1];
        return [
            'never set' => [$from5 + ['reminders' => null, 'renewaldays' => null], true, 60],
            'only stored by the set-up' => [$from5 + ['reminders' => 0, 'renewaldays' => 0], true, 60],
            'other days' => [$from5 + ['reminders' => 0, 'renewaldays' => 14], true, 14],
            'no days, in place of 60' => [['gradebookmarksfrom' => 1, 'renewaldays' => 0], true, 0],
            'both turned off on a new site' => [['reminders' => 0, 'renewaldays' => 0], false, 0],
        ];
    }

    /**
     * Only what an administrator has changed stays.
     *
     * @dataProvider options_provider
     * @param array $settings
     * @param bool $reminds
     * @param int $days
     */
    public function test_options(array $settings, bool $reminds, int $days): void {
        $this->upgrade($settings);

        $this->assertSame([$reminds, $days], [reminders::are_sent(), courses::get_renewal_days()]);
        $this->assertFalse(get_config('local_esrbridge', 'gradebookmarksfrom'));
    }

    public function test_opening_a_course_renews_nothing(): void {
        $page = $this->add_page($this->create_course());
        $nurse = $this->create_learner();
        $this->view_page($nurse, $page);
        $this->pass_days(250);
        $this->run_night();

        $this->upgrade(['strictviews' => 0]);
        $this->view_page($nurse, $page);

        $this->assertSame([self::day(-250)], $this->list_trained_days($nurse));
    }

    public function test_the_first_reset_comes_with_one_reminder(): void {
        $course = $this->create_course();
        $nurse = $this->create_learner();
        $this->take_quiz($nurse, $this->add_quiz($course));
        $this->pass_days(320);
        $sink = $this->redirectMessages();

        $this->upgrade(['timeupgraded' => 1, 'gradebookmarksfrom' => 1, 'reminders' => null, 'renewaldays' => 0]);
        $this->run_night();
        $this->pass_days(1);
        $this->run_night();

        $this->assertSame('', $this->get_shown_day($nurse, $course));
        $this->assertSame(["Please renew $course->fullname"], array_column($sink->get_messages(), 'subject'));
    }

    public function test_a_pass_that_was_not_counted_is_left_to_a_teacher_and_a_new_one_renews(): void {
        global $DB;
        $course = $this->create_course();
        $quiz = $this->add_quiz($course);
        $nurse = $this->create_learner();
        $this->take_quiz($nurse, $quiz);
        $this->pass_days(250);
        $this->run_night();
        $first = $DB->get_record(ledger::TABLE, []);
        $this->take_quiz($nurse, $quiz);
        $DB->delete_records_select(ledger::TABLE, 'id <> ?', [$first->id]);
        $DB->update_record(ledger::TABLE, $first);
        $DB->set_field('course_completions', 'timecompleted', $first->timecompleted);
        $this->pass_days(2);

        $this->upgrade(['timeupgraded' => time() - DAYSECS]);

        $this->assertSame([self::day(-252)], $this->list_trained_days($nurse));
        $this->assertEquals([$nurse->id], array_keys(confirmations::list_uncounted($course->id)));
        $this->take_quiz($nurse, $quiz);
        $this->assertSame([self::day(-252), self::day(0)], $this->list_trained_days($nurse));
    }

    /**
     * Returns how long ago a site left gradebook marks to its teachers, and whether yesterday's mark renews.
     *
     * @return array
     */
    public static function mark_provider(): array {
        return ['already judged' => [0, false], 'entered since' => [2, true]];
    }

    /**
     * A gradebook mark that was left to a teacher stays theirs.
     *
     * @dataProvider mark_provider
     * @param int $days
     * @param bool $renews
     */
    public function test_a_gradebook_mark(int $days, bool $renews): void {
        $course = $this->create_course();
        $assignment = $this->add_assignment($course);
        $nurse = $this->create_learner();
        $this->hand_in($nurse, $assignment);
        $this->mark($nurse, $assignment);
        $this->pass_days(250);
        $this->run_night();
        $this->run_as($nurse, fn() => early_renewal::start($nurse->id, $course->id));
        $this->hand_in($nurse, $assignment);
        $this->upgrade(['gradebookmarksfrom' => time() + DAYSECS - $days * DAYSECS]);

        $item = \grade_item::fetch(['itemmodule' => 'assign', 'iteminstance' => $assignment->id]);
        $item->update_final_grade($nurse->id, 90, 'gradebook');
        $this->pass_days(1);

        $this->assertCount($renews ? 2 : 1, $this->list_trained_days($nurse));
    }

    public function test_only_training_from_before_certificates_were_reissued_keeps_its_certificate(): void {
        global $DB;
        $quiz = $this->add_quiz($this->create_course());
        $nurse = $this->create_learner();
        $this->take_quiz($nurse, $quiz);
        $this->pass_days(250);
        $this->run_night();
        $this->take_quiz($nurse, $quiz);
        $this->run_night();

        $this->upgrade(['reissuefrom' => time() - DAYSECS]);

        $this->assertEquals([1, 0], array_column($DB->get_records(ledger::TABLE, null, 'timecompleted'), 'keepscertificate'));
    }

    /**
     * Gives the site release 6.0's table and these settings, and upgrades it.
     *
     * @param array $settings null for one that is not stored
     */
    private function upgrade(array $settings): void {
        global $CFG, $DB;
        require_once($CFG->libdir . '/upgradelib.php');
        require_once(__DIR__ . '/../db/upgrade.php');
        foreach (['timejudged', 'keepscertificate'] as $name) {
            $DB->get_manager()->drop_field(new \xmldb_table(ledger::TABLE), new \xmldb_field($name));
        }
        foreach ($settings + ['version' => self::VERSION] as $name => $value) {
            set_config($name, $value, 'local_esrbridge');
        }
        xmldb_local_esrbridge_upgrade(self::VERSION);
        unset_config('upgraderunning');
        $this->start_request();
    }
}
