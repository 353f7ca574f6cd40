<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

require_once(__DIR__ . '/classes/testcase.php');

use core_completion\helper;

/**
 * Passes of people whom Totara does not certify, and what the daily list says of the rest.
 */
final class unassigned_test extends tests\testcase {
    public function test_pass_certifies_without_assigning_and_is_current_on_assignment(): void {
        global $DB;
        $clerk = $this->create_learner('901-1');
        $fire = $this->create_certification();
        $this->complete_course($clerk, $this->add_course($fire), -10);
        self::assertSame([], $this->read(['FIRE']), 'The list of mappings has not arrived');
        $this->send_mappings([['program' => $fire]]);

        self::assertSame(['FIRE ' . self::day(-10) . ' sign-off'], $this->read(['FIRE']));
        self::assertSame(['FIRE ' . self::day(-10) . ' sign-off'], $this->read(['FIRE']));
        self::assertSame(0, $DB->count_records('prog_user_assignment'));
        self::assertSame([], $this->list_passes($clerk));

        $this->assign($clerk, $fire);
        $this->assert_record($clerk, $fire, CERTIFCOMPLETIONSTATE_CERTIFIED, -10, 355);
    }

    /** @dataProvider unsent_cases */
    public function test_pass_that_would_not_reach_esr_is_still_listed(int $completed, array $mapping, bool $hasmore): void {
        $clerk = $this->create_learner('901-1');
        $fire = $this->create_certification();
        $this->complete_course($clerk, $this->add_course($fire), $completed);
        if ($hasmore) {
            $this->add_course($fire);
        }
        $this->send_mappings([['program' => $fire] + $mapping]);

        self::assertSame([], $this->read(['FIRE']));
        self::assertSame([($hasmore ? 'part ' : 'unassigned ') . self::day($completed)], $this->list_passes($clerk));
    }

    public static function unsent_cases(): array {
        return [
            'expired' => [-370, [], false],
            'one of two courses' => [-10, [], true],
            'only from ESR' => [-10, ['direction' => 'to-lms'], false],
            'after the mapping' => [-10, ['until' => '2001-01-01'], false],
        ];
    }

    public function test_shared_course_counts_once_for_each_subject(): void {
        $clerk = $this->create_learner('901-1');
        $nurse = $this->create_learner('901-2');
        $long = $this->create_certification('LONG', ['activeperiod' => '730 day']);
        $short = $this->create_certification('SHORT');
        $old = $this->create_certification('OLD', ['activeperiod' => '300 day']);
        $safety = $this->create_certification('SAFETY');
        $course = $this->add_course($long);
        foreach ([$short, $old, $safety] as $certification) {
            $this->add_course($certification, $course);
        }
        $this->send_mappings([
            ['program' => $long], ['program' => $short], ['program' => $old, 'state' => 'replaced'],
            ['program' => $safety, 'subject' => 'safety'],
        ]);
        $this->assign($nurse, $long);
        $this->complete_course($clerk, $course, -10);
        $this->complete_course($nurse, $course, -10);

        $this->read(['LONG', 'SHORT', 'OLD', 'SAFETY']);
        $this->read(['LONG', 'SHORT', 'OLD', 'SAFETY']);

        self::assertEqualsCanonicalizing(['SHORT', 'SAFETY'], array_column($this->list_training($clerk), 'reference'));
        self::assertEqualsCanonicalizing(['LONG', 'SAFETY'], array_column($this->list_training($nurse), 'reference'));
    }

    public function test_exception_is_listed_and_does_not_lose_the_pass(): void {
        global $DB;
        $starter = $this->create_learner('901-1');
        $fire = $this->create_certification('FIRE', ['fullname' => 'Fire & Smoke']);
        $course = $this->add_course($fire);
        $this->assign($starter, $fire);
        $DB->set_field('prog_user_assignment', 'exceptionstatus', PROGRAM_EXCEPTION_RAISED);
        $blocked = ['reason' => 'exception', 'title' => 'Fire & Smoke', 'certification' => 'FIRE'];
        self::assertSame([$blocked], $this->describe_account($starter)['blocked']);

        $this->complete_course($starter, $course, -1);
        $this->assert_record($starter, $fire, CERTIFCOMPLETIONSTATE_ASSIGNED, null, null);
        $this->send_mappings([['program' => $fire]]);
        $this->read(['FIRE']);

        $this->assert_record($starter, $fire, CERTIFCOMPLETIONSTATE_CERTIFIED, -1, 364);
    }

    public function test_someone_who_sees_nothing_is_listed_with_the_causes(): void {
        $starter = $this->create_learner('901-1');
        $this->assign($starter, $this->create_certification('OLD', ['visible' => 0]));
        $course = self::getDataGenerator()->create_course();
        self::getDataGenerator()->enrol_user($starter->id, $course->id, null, 'manual', 0, 0, ENROL_USER_SUSPENDED);
        self::assertSame(['hidden', 'inactive'], array_column($this->describe_account($starter)['blocked'], 'reason'));

        $this->assign($starter, $this->create_certification());

        self::assertSame([], $this->describe_account($starter)['blocked']);
    }

    public function test_completion_that_was_withdrawn_is_not_made_again(): void {
        $clerk = $this->create_learner('901-1');
        $fire = $this->create_certification();
        $this->complete_course($clerk, $this->add_course($fire), -10);
        $this->send_mappings([['program' => $fire]]);
        $this->read(['FIRE']);

        self::assertSame('withdrawn', $this->withdraw($clerk, $fire, -10));
        $this->read(['FIRE']);

        self::assertSame([], $this->list_history($clerk));
        self::assertSame(['unassigned ' . self::day(-10)], $this->list_passes($clerk));
    }

    /** @dataProvider correction_cases */
    public function test_completion_follows_a_correction_of_its_course(string $correction, array $expected): void {
        $clerk = $this->create_learner('901-1');
        $fire = $this->create_certification();
        $course = $this->add_course($fire);
        $this->complete_course($clerk, $course, -200);
        $this->send_mappings([['program' => $fire]]);
        $this->read(['FIRE']);

        $completion = helper::load_course_completion($course->id, $clerk->id);
        if ($correction === 'deleted' || $correction === 'reset') {
            $message = $correction === 'deleted' ? 'Course completion manually deleted' : '';
            helper::delete_course_completion($course->id, $clerk->id, $message);
        } else {
            if ($correction === 'taken again') {
                $history = ['courseid' => $course->id, 'userid' => $clerk->id, 'timecompleted' => $completion->timecompleted];
                helper::write_course_completion_history((object) $history, 'History manually created');
            }
            $moves = ['earlier' => -30, 'saved' => 0, 'later' => 30, 'taken again' => 195];
            $completion->timecompleted += $moves[$correction] * DAYSECS;
            self::assertNotEmpty(helper::write_course_completion($completion, 'Completion manually edited'));
        }
        $this->read(['FIRE']);
        $this->read(['FIRE']);

        self::assertSame(array_map([self::class, 'day'], $expected), $this->list_history($clerk));
    }

    public static function correction_cases(): array {
        return [
            ['earlier', [-230]], ['later', [-170]], ['deleted', []],
            ['saved', [-200]], ['reset', [-200]], ['taken again', [-200, -5]],
        ];
    }

    public function test_courses_that_complete_an_unmapped_certification_are_one_pass(): void {
        $clerk = $this->create_learner('901-1');
        $successor = $this->create_certification('NEW');
        $this->complete_course($clerk, $this->add_course($successor), -20);
        $this->complete_course($clerk, $this->add_course($successor), -10);

        $expected = ['kind' => 'unassigned', 'id' => (int) $successor->id, 'completed_on' => self::day(-10)];
        self::assertSame([$expected], $this->describe_account($clerk)['unmappable']);
    }

    public function test_purged_certifications_do_not_come_back_from_the_courses(): void {
        global $DB;
        $clerk = $this->create_learner('901-1');
        $fire = $this->create_certification();
        $this->complete_course($clerk, $this->add_course($fire), -10);
        $purge = ['origin' => 'manual', 'userid' => $clerk->id, 'timecreated' => time()];
        $type = self::getDataGenerator()->get_plugin_generator('totara_userdata')->create_purge_type(['allowmanual' => 1]);
        $purge = ['purgetypeid' => $type->id, 'contextid' => SYSCONTEXTID, 'usercontextid' => 0] + $purge;
        $item = ['purgeid' => $DB->insert_record('totara_userdata_purge', $purge), 'component' => 'totara_certification'];
        $DB->insert_record('totara_userdata_purge_item', $item + ['name' => 'assignment_completion', 'timestarted' => time()]);
        $this->send_mappings([['program' => $fire]]);

        self::assertSame([], $this->read(['FIRE']));
    }

    public function test_expired_pass_is_not_overdue_for_someone_who_never_needed_it(): void {
        global $DB;
        $clerk = $this->create_learner('901-1');
        $fire = $this->create_certification();
        $this->complete_course($clerk, $this->add_course($fire), -10);
        $this->send_mappings([['program' => $fire]]);
        $this->read(['FIRE']);

        $this->pass_days(360);
        $this->read(['FIRE']);

        self::assertEquals([0], $DB->get_fieldset_select('certif_completion_history', 'unassigned', '1 = 1'));
    }

    public function test_pass_that_esrs_training_covers_is_superseded(): void {
        $clerk = $this->create_learner('901-1');
        $fire = $this->create_certification();
        $this->complete_course($clerk, $this->add_course($fire), -10);

        $this->record($clerk, $fire, -10, false);

        self::assertSame(['superseded ' . self::day(-10)], $this->list_passes($clerk));
    }

    public function test_upload_into_a_plain_course_is_a_pass_and_a_waiver_is_none(): void {
        global $DB;
        $clerk = $this->create_learner('901-1');
        foreach ([-5 => 'Completion history import - imported grade = 80', -6 => 'Exempt'] as $completed => $text) {
            $course = self::getDataGenerator()->create_course(['enablecompletion' => 1]);
            $this->complete_course($clerk, $course, $completed);
            $DB->set_field('course_completions', 'rpl', $text, ['course' => $course->id]);
            $DB->set_field('course_completions', 'status', COMPLETION_STATUS_COMPLETEVIARPL, ['course' => $course->id]);
        }

        self::assertSame(['course ' . self::day(-5)], $this->list_passes($clerk));
    }

    public function test_account_without_a_person_is_listed_with_the_number_of_its_passes(): void {
        $fire = $this->create_certification();
        $course = $this->add_course($fire);
        $local = self::getDataGenerator()->create_course(['enablecompletion' => 1]);
        [$linked, $certified, $unassigned, $old, $visitor] = array_map([$this, 'create_learner'], ['901-1', '', 'S1', '', '']);
        $this->assign($certified, $fire);
        foreach ([$linked, $certified, $unassigned] as $user) {
            $this->complete_course($user, $course, -10);
        }
        $this->complete_course($old, $course, -500);
        $this->complete_course($certified, $local, -10);
        $this->complete_course($visitor, $local, -10);

        $accounts = array_map([$this, 'describe_account'], [$linked, $certified, $unassigned, $old, $visitor]);

        self::assertSame([0, 2, 1, 0, 0], array_column($accounts, 'unlinked_passes'));
    }

    /**
     * Reads the whole feed as a live trust does, and returns each completion's certification, day and basis.
     */
    private function read(array $idnumbers): array {
        $items = $this->query('changes', ['prefix' => '901-', 'with_basis' => true, 'renew' => $idnumbers])['items'];
        return array_map(function (array $item) {
            return "{$item['certification']} " . substr($item['completed_at'], 0, 10) . " {$item['basis']}";
        }, $items);
    }

    private function list_passes(\stdClass $user): array {
        return array_map(function (array $work) {
            return "{$work['kind']} {$work['completed_on']}";
        }, $this->describe_account($user)['unmappable']);
    }
}
