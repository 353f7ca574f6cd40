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
 * What an assessor says about a renewal, where Moodle has nothing new to store.
 *
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class confirmations {
    /** @var string Whoever may tick an activity for a learner may say that they passed it again. */
    public const CAPABILITY = 'moodle/course:overridecompletion';

    /**
     * Records that a learner passed an assessment again. The course is renewed once it has all that it needs.
     *
     * @param int $userid
     * @param int $courseid
     * @param string $part
     * @param int $time
     * @return bool whether that has renewed the course
     */
    public static function confirm(int $userid, int $courseid, string $part, int $time): bool {
        global $DB;
        $key = recorded_work::create_key($userid, $courseid, $part, recorded_work::CONFIRMATION);
        return writes::run_locked(function () use ($DB, $userid, $courseid, $key, $time): bool {
            $DB->delete_records(recorded_work::TABLE, $key); // A second confirmation corrects the first.
            $DB->insert_record(recorded_work::TABLE, $key + ['timecreated' => $time], false);
            if ($ledger = comparison::run([$userid])[$userid][$courseid] ?? null) {
                writes::run_atomically(fn() => course_progress::apply($ledger));
                event\renewal_decided::create_for($ledger, clock::day($time), true)->trigger();
            }
            return $ledger?->get_own()?->timecompleted >= $time;
        });
    }

    /**
     * Decides whether a learner's uncounted work was training.
     *
     * @param int $userid
     * @param int $courseid
     * @param string $day the day of the work that the teacher was shown
     * @param bool $wastraining
     * @return bool false if that work no longer waits for a decision
     */
    public static function decide(int $userid, int $courseid, string $day, bool $wastraining): bool {
        return writes::run_locked(function () use ($userid, $courseid, $day, $wastraining): bool {
            $ledger = comparison::run([$userid])[$userid][$courseid] ?? null;
            $work = $ledger?->get_uncounted();
            if (!$work || clock::day($work->time) !== $day) {
                return false;
            }
            $ledger->get_own()->timedecided = $work->time;
            if ($wastraining) {
                $record = $ledger->add($ledger->create_record($work->time, 'lms'));
                $record->basis = $work->basis;
                $record->earned = 1;
            }
            writes::run_atomically(fn() => course_progress::apply($ledger));
            event\renewal_decided::create_for($ledger, $day, $wastraining)->trigger();
            return true;
        });
    }

    /**
     * Returns the uncounted work in a course that waits for a decision, as the last comparison found it.
     *
     * @param int $courseid
     * @return result[] by user id
     */
    public static function list_uncounted(int $courseid): array {
        global $DB;
        $where = 'courseid = ? AND userid IN (SELECT userid FROM {local_esrbridge_record}
                                               WHERE courseid = ? AND timeuncounted > timedecided)';
        $rows = [];
        foreach ($DB->get_records_select(ledger::TABLE, $where, [$courseid, $courseid]) as $row) {
            $rows[$row->userid][] = $row;
        }
        $work = [];
        foreach ($rows as $userid => $records) {
            $work[$userid] = (new ledger($userid, (object) ['id' => $courseid], $records))->get_uncounted();
        }
        return array_filter($work);
    }

    /**
     * Returns the learners whom the current user may decide for: others who are enrolled, in groups that they can see.
     *
     * @param int $courseid
     * @return \stdClass[] their names, by user id
     */
    public static function list_learners(int $courseid): array {
        global $USER;
        $context = \context_course::instance($courseid);
        $isseparated = groups_get_course_groupmode(get_course($courseid)) == SEPARATEGROUPS
            && !has_capability('moodle/site:accessallgroups', $context);
        $groupids = $isseparated ? array_keys(groups_get_all_groups($courseid, $USER->id)) : 0;
        if ($groupids === [] || !has_capability(self::CAPABILITY, $context)) {
            return [];
        }
        $fields = 'u.id' . \core_user\fields::for_name()->get_sql('u')->selects;
        $learners = get_enrolled_users($context, 'moodle/course:isincompletionreports', $groupids, $fields, onlyactive: true);
        return array_diff_key($learners, [$USER->id => true]);
    }

    /**
     * Returns the assessments of a course.
     *
     * @param int $courseid
     * @return string[] their names as HTML, by part
     */
    public static function list_assessments(int $courseid): array {
        $course = new course_structure($courseid);
        $names = $course->list_needed_parts();
        foreach (array_filter($course->activities, course_structure::is_unassessed(...)) as $activity) {
            unset($names["cm$activity->id"]);
        }
        if ($course->conditions->select(condition::ROLE)) {
            $names[condition::ROLE] = get_string('partrole', 'local_esrbridge');
        }
        return $names;
    }
}
