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
 * Tests that what a course's page asks for counts, whoever recorded the last training.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 * @covers     \local_esrbridge\renewal_rule
 * @covers     \local_esrbridge\activity_reader
 * @covers     \local_esrbridge\criterion
 */
final class ticks_test extends tests\testcase {
    /** @var string[] Who can have recorded the last training. */
    private const RECORDERS = ['learner', 'teacher', 'corrected', 'entered', 'esr'];

    /** @var \stdClass The course. */
    private \stdClass $course;

    /** @var array Each of the course's criteria by name: its activity, or null. */
    private array $parts = [];

    /**
     * Returns a course's criteria, whether any one is enough, and the days since the last training.
     *
     * @return array
     */
    public static function courses_provider(): array {
        $shapes = [
            'tick', 'view', 'self', 'tick and tick2', 'view and self', 'quiz and tick', 'quiz and view', 'role and tick',
            'role or self', 'role or tick', 'tick or self', 'view or self',
        ];
        $cases = [];
        foreach ($shapes as $shape) {
            foreach (['before the reset' => 200, 'after it' => 320] as $when => $days) {
                $cases["$shape, $when"] = [preg_split('/ (and|or) /', $shape), str_contains($shape, ' or '), $days];
            }
        }
        return $cases;
    }

    /**
     * A learner who does what her page lists is renewed, and so is one whom a teacher ticks. An idle one is not.
     *
     * @dataProvider courses_provider
     * @param string[] $names
     * @param bool $needsany
     * @param int $days
     */
    public function test_every_pair_of_recorders(array $names, bool $needsany, int $days): void {
        $this->add_course($names, $needsany);
        $learners = [];
        foreach (self::RECORDERS as $recorder) {
            foreach (['learner', 'teacher', 'nobody'] as $renewer) {
                $learners["$recorder, then $renewer"] = [$this->add_trained($recorder, $needsany), $renewer];
            }
        }
        $this->pass_days($days);
        $this->run_night();

        foreach ($learners as [$user, $renewer]) {
            match ($renewer) {
                'learner' => $this->follow_page($user, $needsany),
                'teacher' => $this->train($user, $needsany ? [$names[0]] : $names, byteacher: true),
                'nobody' => null,
            };
        }
        $this->aggregate_criteria();
        $this->run_night();

        $expected = array_map(fn($learner) => $learner[1] === 'nobody' ? 'none' : 'sent', $learners);
        if ($names === ['view'] && $days === 200) {
            // She has no work to archive, so she cannot start early, and her page has said that a look is too little.
            $expected['entered, then learner'] = 'none';
        }
        $this->assertSame($expected, array_map(fn($learner) => $this->read_fate($learner[0]), $learners));
    }

    public function test_her_tick_does_not_replace_a_sign_off_that_the_course_needs(): void {
        $this->add_course(['role', 'tick'], false);
        $nurse = $this->add_trained('teacher', false);
        foreach ([200, 120] as $days) {
            $this->pass_days($days);
            $this->run_night();

            $this->train($nurse, ['tick']);
            $this->aggregate_criteria();

            $this->assertSame('none', $this->read_fate($nurse));
            $this->assertStringContainsString('your renewal: An assessor', $this->read_notice($nurse, $this->course));
        }
    }

    public function test_a_look_is_doubted_in_place_of_a_sign_off(): void {
        $this->add_course(['role', 'view'], true);
        $nurse = $this->add_trained('teacher', true);
        $this->pass_days(320);
        $this->run_night();

        $this->train($nurse, ['view']);
        $this->aggregate_criteria();

        $this->assertSame('held', $this->read_fate($nurse));
        $this->assertStringContainsString('may have to approve', $this->read_statuses($nurse)[$this->course->fullname]);
    }

    public function test_a_tick_that_was_held_is_sent_and_so_is_the_next(): void {
        global $DB;
        $this->add_course(['tick'], false);
        $nurse = $this->add_trained('teacher', false);
        foreach ([320, 320] as $days) {
            $this->pass_days($days);
            $this->run_night();
            $this->train($nurse, ['tick']);
            $this->aggregate_criteria();
            $this->assertSame('sent', $this->read_fate($nurse));

            $DB->set_field(ledger::TABLE, 'basis', basis::UNKNOWN, ['state' => ledger::CURRENT]);

            $this->assertSame('sent', $this->read_fate($nurse));
        }
    }

    public function test_the_page_does_not_promise_that_a_tick_replaces_a_deleted_quiz(): void {
        $this->add_course(['quiz', 'tick'], false);
        $nurse = $this->add_trained('learner', false);
        course_delete_module($this->parts['quiz']->cmid);
        $this->run_night();
        $this->pass_days(200);
        $this->run_night();

        $this->assertStringContainsString('your last one included a pass', $this->read_notice($nurse, $this->course));
    }

    /**
     * Creates the course.
     *
     * @param string[] $names
     * @param bool $needsany
     */
    private function add_course(array $names, bool $needsany): void {
        global $DB;
        set_config('resetlimit', 100, 'local_esrbridge');
        $this->course = $this->create_course();
        foreach ($names as $name) {
            $this->parts[$name] = match ($name) {
                'tick', 'tick2' => $this->add_activity($this->course, 'page', ['completion' => COMPLETION_TRACKING_MANUAL]),
                'view' => $this->add_page($this->course),
                'quiz' => $this->add_quiz($this->course),
                'role' => $this->add_criterion($this->course, COMPLETION_CRITERIA_TYPE_ROLE),
                'self' => $this->add_criterion($this->course, COMPLETION_CRITERIA_TYPE_SELF),
            };
        }
        $method = $needsany ? COMPLETION_AGGREGATION_ANY : COMPLETION_AGGREGATION_ALL;
        $DB->insert_record('course_completion_aggr_methd', ['course' => $this->course->id, 'method' => $method]);
    }

    /**
     * Returns a new learner who is trained.
     *
     * @param string $recorder
     * @param bool $needsany
     * @return \stdClass
     */
    private function add_trained(string $recorder, bool $needsany): \stdClass {
        global $DB;
        $user = $this->create_learner('RX1-' . $DB->count_records('user'));
        $this->enrol($user, $this->course->id);
        $names = array_keys($this->parts);
        $byteacher = in_array($recorder, ['teacher', 'corrected']);
        if ($recorder === 'esr') {
            $this->record_from_esr($user, $this->course, 0);
        } else if ($recorder === 'entered') {
            (new \completion_completion(['userid' => $user->id, 'course' => $this->course->id]))->mark_complete();
        } else {
            $this->train($user, $needsany ? [$byteacher ? $names[0] : $names[1]] : $names, $byteacher);
            $this->aggregate_criteria();
        }
        $this->assertSame([self::day(0)], $this->list_trained_days($user));
        if ($recorder === 'corrected') {
            $record = $DB->get_record(ledger::TABLE, ['userid' => $user->id]);
            writes::run_locked(fn() => completions::correct($record, time() - 3 * DAYSECS));
        }
        return $user;
    }

    /**
     * Does what the course's page lists. Of alternatives she takes her own, and with no list she does the whole course.
     *
     * @param \stdClass $user
     * @param bool $needsany
     */
    private function follow_page(\stdClass $user, bool $needsany): void {
        if (preg_match('/does not by itself renew.*Start my renewal/s', $this->read_notice($user, $this->course))) {
            $this->assertTrue(early_renewal::start($user->id, $this->course->id));
        }
        $missing = renewal_progress::read(ledger::load($user->id, $this->course->id)->get_leading())->missing;
        $islisted = fn($name) => in_array($this->parts[$name] ? "cm{$this->parts[$name]->cmid}" : $name, $missing);
        $names = array_keys($this->parts);
        $this->train($user, $needsany ? [$names[1]] : (array_filter($names, $islisted) ?: $names));
    }

    /**
     * Meets criteria today. Only a learner can mark a course as complete, and a tick of hers needs a new start.
     *
     * @param \stdClass $user
     * @param string[] $names
     * @param bool $byteacher whether a teacher ticks the first activity that assesses nothing
     */
    private function train(\stdClass $user, array $names, bool $byteacher = false): void {
        if (in_array('self', $names) && !$this->meet_criterion($user, $this->course, COMPLETION_CRITERIA_TYPE_SELF)) {
            $this->assertTrue(early_renewal::start($user->id, $this->course->id));
            $this->meet_criterion($user, $this->course, COMPLETION_CRITERIA_TYPE_SELF);
        }
        foreach (array_diff($names, ['self']) as $name) {
            $activity = $this->parts[$name];
            match (true) {
                $name === 'quiz' => $this->take_quiz($user, $activity),
                $name === 'role' => $this->sign_off($user),
                $byteacher && $name !== 'tick2' => $this->tick($user, $activity, true),
                $name === 'view' => $this->view_page($user, $activity),
                default => $this->run_as($user, fn() => $this->tick($user, $activity, false)),
            };
        }
    }

    /**
     * Has a teacher sign off the course, in Moodle or else on the page Renewals.
     *
     * @param \stdClass $user
     */
    private function sign_off(\stdClass $user): void {
        if (!$this->meet_criterion($user, $this->course, COMPLETION_CRITERIA_TYPE_ROLE)) {
            confirmations::confirm($user->id, $this->course->id, condition::ROLE, time());
        }
    }

    /**
     * Ticks an activity, after unticking it if necessary.
     *
     * @param \stdClass $user
     * @param \stdClass $activity
     * @param bool $isoverride
     */
    private function tick(\stdClass $user, \stdClass $activity, bool $isoverride): void {
        $module = get_fast_modinfo($this->course)->get_cm($activity->cmid);
        foreach ([COMPLETION_INCOMPLETE, COMPLETION_COMPLETE] as $state) {
            (new \completion_info($this->course))->update_state($module, $state, $user->id, $isoverride);
        }
    }

    /**
     * Returns what the bridge does with a learner's training of today: none, held or sent.
     *
     * @param \stdClass $user
     * @return string
     */
    private function read_fate(\stdClass $user): string {
        if (!in_array(self::day(0), $this->list_trained_days($user))) {
            return 'none';
        }
        return ledger::load($user->id, $this->course->id)->get_newest()->basis === basis::UNKNOWN ? 'held' : 'sent';
    }
}
