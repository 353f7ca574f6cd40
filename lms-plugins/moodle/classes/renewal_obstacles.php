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
 * Finds the settings that keep everyone from renewing a course.
 *
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class renewal_obstacles {
    /** @var string[] The columns after whose time an activity takes no work. */
    private const CLOSING_COLUMNS = ['timeclose', 'cutoffdate', 'deadline'];

    /**
     * Returns a course's obstacles.
     *
     * @param int $courseid
     * @return string[] the name of an activity as plain text, by code
     */
    public static function find(int $courseid): array {
        $course = new course_structure($courseid);
        if ($course->needs_only_certificate()) {
            $certificate = $course->activities[$course->conditions->select(condition::ACTIVITY)[0]->id];
            return ['certificate-open' => self::get_name($certificate)];
        }
        return self::check_condition($course, $course->conditions, true);
    }

    /**
     * Returns whether a course's settings keep its learners from renewing it.
     * An activity that can be done once does not, because it is open again after the trust's own reset.
     *
     * @param int $courseid
     * @return bool
     */
    public static function is_blocked(int $courseid): bool {
        return (bool) array_diff_key(self::find($courseid), ['activity-once' => 0]);
    }

    /**
     * Stores that for the course's page, which has no time to find it out.
     *
     * @param int $courseid
     */
    public static function remember(int $courseid): void {
        $isblocked = self::is_blocked($courseid);
        if ($isblocked !== self::was_blocked($courseid)) {
            $isblocked ? self::get_flags()->set($courseid) : self::get_flags()->clear($courseid);
        }
    }

    /**
     * Returns what was last stored.
     *
     * @param int $courseid
     * @return bool
     */
    public static function was_blocked(int $courseid): bool {
        return isset(self::get_flags()->load()[$courseid]);
    }

    /**
     * Returns the flags of the blocked courses.
     *
     * @return course_flags
     */
    private static function get_flags(): course_flags {
        return new course_flags('blocked_');
    }

    /**
     * Returns the obstacles in a condition. Alternatives have none if one of them has none.
     *
     * @param course_structure $course
     * @param condition $condition
     * @param bool $withmodules whether to look into other courses, which can need each other in a circle
     * @return string[]
     */
    private static function check_condition(course_structure $course, condition $condition, bool $withmodules): array {
        if ($withmodules && $condition->kind === condition::MODULE && \context_course::instance($condition->id, IGNORE_MISSING)) {
            $module = new course_structure($condition->id);
            return self::check_condition($module, $module->conditions, false);
        }
        $activity = match ($condition->kind) {
            condition::ACTIVITY => $course->activities[$condition->id],
            condition::GRADE => $course->find_activity($course->items[$condition->id]),
            default => null,
        };
        if ($activity) {
            return self::check_activity($activity);
        }
        $found = array_map(fn($member) => self::check_condition($course, $member, $withmodules), $condition->members);
        return !$condition->needsall && in_array([], $found, true) ? [] : array_merge(...array_reverse($found));
    }

    /**
     * Returns an activity's obstacle, if it has one.
     *
     * @param \cm_info $activity
     * @return string[]
     */
    private static function check_activity(\cm_info $activity): array {
        global $DB;
        $settings = $DB->get_record($activity->modname, ['id' => $activity->instance], '*', MUST_EXIST);
        if (!empty($settings->nosubmissions) || course_structure::is_certificate($activity)) {
            return []; // The learner has nothing to do there.
        }
        $needswork = !course_structure::needs_only_view($activity);
        $hasclosed = fn($column) => !empty($settings->$column) && $settings->$column < time();
        $islocked = !empty($settings->teamsubmission) && $settings->submissiondrafts;
        $restrictions = array_filter([$activity->availability, $activity->get_section_info()->availability]);
        $hasended = array_filter(array_map('json_decode', $restrictions), self::has_ended(...));
        $isclosed = $needswork && array_filter(self::CLOSING_COLUMNS, $hasclosed);
        $code = match (true) {
            !$activity->visible || $hasended || $isclosed => 'activity-closed',
            $needswork && ($islocked || in_array($activity->modname, ['survey', 'workshop'])) => 'activity-once',
            default => '',
        };
        return $code ? [$code => self::get_name($activity)] : [];
    }

    /**
     * Returns whether a restriction of access keeps everyone out, because its last date has passed.
     *
     * @param \stdClass|null $restriction
     * @return bool
     */
    private static function has_ended(?\stdClass $restriction): bool {
        $ended = array_filter($restriction->c ?? [], self::has_ended(...));
        return match ($restriction->op ?? $restriction->type ?? '') {
            '&' => (bool) $ended,
            '|' => $ended && count($ended) === count($restriction->c),
            'date' => $restriction->d === '<' && $restriction->t < time(),
            default => false,
        };
    }

    /**
     * Returns an activity's name as plain text.
     *
     * @param \cm_info $activity
     * @return string
     */
    private static function get_name(\cm_info $activity): string {
        return $activity->get_formatted_name(['escape' => false]);
    }
}
