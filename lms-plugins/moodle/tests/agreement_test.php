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
 * Tests that the pages say what the bridge will read, after work for which Moodle raises no event.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 * @covers     \local_esrbridge\course_notice
 * @covers     \local_esrbridge\late_results
 * @covers     \local_esrbridge\renewals_page
 * @covers     \local_esrbridge\training_page
 * @covers     \local_esrbridge\work_checks
 */
final class agreement_test extends tests\testcase {
    /** @var string What a page must not say about work that counts, or still may. */
    private const DENIALS = '/has not renewed|take (it|this course) again|Still to do|not a pass/';

    /**
     * Returns what a package reports before it is closed, its total time then, and whether that renews.
     *
     * @return array
     */
    public static function sittings_provider(): array {
        $same = ['cmi.core.score.raw' => 90, 'cmi.suspend_data' => 'second'];
        return [
            'a retake with the same score' => [$same, [], '00:40:00', true],
            'a look with the same score' => [$same, [], '00:23:00', false],
            'a retake that reports only when it is closed' => [[], $same, '00:40:00', true],
            'another score, when it is closed' => [[], ['cmi.core.score.raw' => 95], '00:25:00', true],
        ];
    }

    /**
     * A browser fetches the course's page before it unloads the package, which only then reports its time.
     *
     * @dataProvider sittings_provider
     * @param array $during
     * @param array $atend
     * @param string $total
     * @param bool $renews
     */
    public function test_a_package(array $during, array $atend, string $total, bool $renews): void {
        [$nurse, $course, $package] = $this->create_package_passer();

        $this->launch($nurse, $package);
        $this->report($nurse, $package, $during);

        $notice = $this->read_notice($nurse, $course);
        $this->assertStringContainsString('being checked', $notice);
        $this->assertDoesNotMatchRegularExpression(self::DENIALS, $notice);
        $this->assertStringContainsString('being checked', $this->read_statuses($nurse)[$course->fullname]);

        $this->report($nurse, $package, $atend + ['cmi.core.total_time' => $total]);

        $notice = $this->run_as($nurse, fn() => course_notice::load($nurse->id, $course->id)->render());
        $this->assertStringContainsString($renews ? 'Completed on ' . clock::display(time()) : 'has not renewed', $notice);
        $this->assertStringNotContainsString('being checked', $notice);
        $this->run_night();
        $this->assertSame($renews, in_array(self::day(0), $this->list_trained_days($nurse)));
    }

    public function test_a_teacher_is_not_asked_about_a_retake_that_counts(): void {
        [$nurse, $course, $package] = $this->create_package_passer();
        $this->launch($nurse, $package);
        $this->report($nurse, $package, ['cmi.core.score.raw' => 90, 'cmi.suspend_data' => 'second']);
        $this->read_notice($nurse, $course);

        $this->report($nurse, $package, ['cmi.core.total_time' => '00:40:00']);

        $this->assertSame(0, renewals_page::count_uncounted($course->id));
        $this->assertSame([], renewals_page::export($course->id, [$nurse->id => $nurse])['rows']);
    }

    public function test_a_package_that_never_reports_is_not_awaited_for_ever(): void {
        [$nurse, $course, $package] = $this->create_package_passer();
        $this->launch($nurse, $package);

        $this->pass_days(1);

        $this->assertStringContainsString('Still to do', $this->read_notice($nurse, $course));
    }

    public function test_an_external_tool_has_a_day_to_send_its_grade(): void {
        global $CFG;
        require_once($CFG->dirroot . '/mod/lti/lib.php');
        $course = $this->create_course();
        $tool = $this->add_activity($course, 'lti', ['completionusegrade' => 1, 'grade' => 100]);
        $activity = get_fast_modinfo($course)->get_cm($tool->cmid);
        $nurse = $this->create_learner();
        $this->enrol($nurse, $course->id);
        $open = fn() => $this->run_as($nurse, fn() => lti_view($tool, $course, $activity, $activity->context));
        $send = fn($mark) => grade_update('mod/lti', $course->id, 'mod', 'lti', $tool->id, 0, [
            'userid' => $nurse->id, 'rawgrade' => $mark,
        ]);
        $send(80);
        $this->run_completion_task();
        $this->pass_days(200);
        $this->run_night();

        $open();
        $this->assertDoesNotMatchRegularExpression(self::DENIALS, $this->read_notice($nurse, $course));
        $this->pass_days(2);
        $this->assertStringContainsString('has not renewed', $this->read_notice($nurse, $course));

        $open();
        $send(90);
        $this->assertStringContainsString('Completed on ' . clock::display(time()), $this->read_notice($nurse, $course));
    }

    /**
     * Returns a criterion that raises no event, and the days since the last training.
     *
     * @return array
     */
    public static function ticks_provider(): array {
        return [['self', 200], ['self', 320], ['role', 200], ['role', 320]];
    }

    /**
     * The page follows a tick of the whole course before cron has run.
     *
     * @dataProvider ticks_provider
     * @param string $name
     * @param int $days
     */
    public function test_a_tick_of_the_course(string $name, int $days): void {
        $type = $name === 'self' ? COMPLETION_CRITERIA_TYPE_SELF : COMPLETION_CRITERIA_TYPE_ROLE;
        $course = $this->create_course();
        $this->add_criterion($course, $type);
        $nurse = $this->create_learner();
        $this->enrol($nurse, $course->id);
        $this->meet_criterion($nurse, $course, $type);
        $this->aggregate_criteria();
        $this->pass_days($days);
        $this->run_night();
        early_renewal::start($nurse->id, $course->id);
        $this->assertStringContainsString('Still to do', $this->read_notice($nurse, $course));

        $this->assertTrue($this->meet_criterion($nurse, $course, $type));

        $notice = $this->read_notice($nurse, $course);
        $this->assertStringContainsString('Completed on ' . clock::display(time()), $notice);
        $this->assertDoesNotMatchRegularExpression(self::DENIALS, $notice);
        $this->assertContains(self::day(0), $this->list_trained_days($nurse));
    }

    public function test_work_in_a_module_is_being_checked_until_cron_has_run(): void {
        global $DB;
        $module = $this->create_course('', null);
        $quiz = $this->add_quiz($module);
        $course = $this->create_course();
        $criterion = ['course' => $course->id, 'criteriatype' => COMPLETION_CRITERIA_TYPE_COURSE, 'courseinstance' => $module->id];
        $DB->insert_record('course_completion_criteria', $criterion);
        $nurse = $this->create_learner();
        $this->enrol($nurse, $course->id);
        $this->take_quiz($nurse, $quiz);
        $this->aggregate_criteria();
        $this->aggregate_criteria();
        $this->pass_days(200);
        $this->assertNotSame([], $this->list_trained_days($nurse));
        $this->assertStringContainsString('Still to do', $this->read_notice($nurse, $course));

        $this->take_quiz($nurse, $quiz);

        $this->assertDoesNotMatchRegularExpression(self::DENIALS, course_notice::load($nurse->id, $course->id)->render());
    }

    public function test_a_post_that_gets_last_years_rating(): void {
        global $CFG;
        require_once($CFG->dirroot . '/rating/lib.php');
        $course = $this->create_course();
        $forum = $this->add_activity($course, 'forum', ['assessed' => 3, 'scale' => 100, 'completionusegrade' => 1]);
        $context = \context_module::instance($forum->cmid);
        $nurse = $this->create_learner();
        $this->enrol($nurse, $course->id);
        $posts = $this->getDataGenerator()->get_plugin_generator('mod_forum');
        $post = fn() => $posts->create_discussion(['course' => $course->id, 'forum' => $forum->id, 'userid' => $nurse->id]);
        $rate = fn($discussion) => (new \rating_manager())->add_rating(
            get_coursemodule_from_id('forum', $forum->cmid),
            $context,
            'mod_forum',
            'post',
            $discussion->firstpost,
            100,
            80,
            $nurse->id,
            RATING_AGGREGATE_MAXIMUM
        );
        $rate($post());
        $this->run_completion_task();
        $this->pass_days(200);
        $this->run_night();
        $discussion = $post();
        $event = \mod_forum\event\discussion_created::class;
        $values = ['context' => $context, 'objectid' => $discussion->id, 'other' => ['forumid' => $forum->id]];
        $this->run_as($nurse, fn() => $event::create($values)->trigger());
        $this->pass_days(5);
        $this->assertStringContainsString('Still to do', $this->read_notice($nurse, $course));

        $rate($discussion);

        $this->assertDoesNotMatchRegularExpression(self::DENIALS, $this->read_notice($nurse, $course));
        $this->assertContains(self::day(-5), $this->list_trained_days($nurse));
    }

    public function test_valid_training_is_not_due_while_moodle_has_lost_its_completion(): void {
        $course = $this->create_course();
        $volunteer = $this->create_learner(ismanaged: false);
        $this->take_quiz($volunteer, $this->add_quiz($course));
        $this->pass_days(10);
        $this->run_night();

        (new \completion_info($course))->delete_course_completion_data();

        $this->assertStringNotContainsString('Due', $this->read_statuses($volunteer)[$course->fullname]);
    }

    /**
     * Returns a learner who passed a package in twenty minutes, 200 days ago, with the course and the package.
     *
     * @return array
     */
    private function create_package_passer(): array {
        $course = $this->create_course();
        $package = $this->add_activity($course, 'scorm', ['completionstatusrequired' => 2, 'grademethod' => 1, 'maxgrade' => 100]);
        $nurse = $this->create_learner();
        $this->enrol($nurse, $course->id);
        $this->report($nurse, $package, [
            'cmi.core.lesson_status' => 'passed', 'cmi.core.score.raw' => 90,
            'cmi.suspend_data' => 'first', 'cmi.core.total_time' => '00:20:00',
        ]);
        $this->run_completion_task();
        $this->pass_days(200);
        $this->run_night();
        return [$nurse, $course, $package];
    }

    /**
     * Has a learner enter a package.
     *
     * @param \stdClass $user
     * @param \stdClass $package
     */
    private function launch(\stdClass $user, \stdClass $package): void {
        global $DB;
        $sco = $DB->get_record('scorm_scoes', ['scorm' => $package->id, 'scormtype' => 'sco']);
        $activity = get_fast_modinfo($package->course)->get_cm($package->cmid);
        $this->run_as($user, fn() => scorm_launch_sco($package, $sco, $activity, $activity->context, $sco->launch));
    }

    /**
     * Has a package store values in a learner's first attempt.
     *
     * @param \stdClass $user
     * @param \stdClass $package
     * @param array $values
     */
    private function report(\stdClass $user, \stdClass $package, array $values): void {
        global $DB;
        $scoid = $DB->get_field('scorm_scoes', 'id', ['scorm' => $package->id, 'scormtype' => 'sco']);
        foreach ($values as $element => $value) {
            $this->run_as($user, fn() => scorm_insert_track($user->id, $package->id, $scoid, 1, $element, $value));
        }
    }
}
