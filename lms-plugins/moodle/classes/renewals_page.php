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
 * Shows a teacher the work in a course that renewed nothing although it may have been training.
 *
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class renewals_page {
    /**
     * Returns the page's address.
     *
     * @param int $courseid
     * @return \moodle_url
     */
    public static function get_url(int $courseid): \moodle_url {
        return new \moodle_url('/local/esrbridge/renewals.php', ['id' => $courseid]);
    }

    /**
     * Returns whether the current user has the page in a course.
     *
     * @param int $courseid
     * @return bool
     */
    public static function can_view(int $courseid): bool {
        return has_capability(confirmations::CAPABILITY, \context_course::instance($courseid))
            && setup::is_done()
            && $courseid != SITEID
            && get_course($courseid)->idnumber !== '';
    }

    /**
     * Returns the number of learners whose work the current user can decide on.
     *
     * @param int $courseid
     * @return int
     */
    public static function count_uncounted(int $courseid): int {
        $uncounted = self::can_view($courseid) ? self::list_uncounted($courseid) : [];
        return $uncounted ? count(array_intersect_key($uncounted, confirmations::list_learners($courseid))) : 0;
    }

    /**
     * Returns the context for the template local_esrbridge/renewals.
     *
     * @param int $courseid
     * @param \stdClass[] $learners
     * @return array
     */
    public static function export(int $courseid, array $learners): array {
        $uncounted = self::list_uncounted($courseid);
        $canbedue = due_courses::load(array_keys($uncounted), $courseid);
        $report = ['course' => $courseid, 'mode' => 'complete'];
        $rows = [];
        foreach (array_intersect_key($learners, $uncounted) as $userid => $learner) {
            $work = $uncounted[$userid];
            $rows[] = [
                'userid' => $userid,
                'name' => fullname($learner),
                'url' => (new \moodle_url('/report/outline/user.php', ['id' => $userid] + $report))->out(false),
                'day' => clock::day($work->time),
                'date' => clock::display($work->time),
                'work' => get_string('renewalswork:' . basis::get_uncounted($work->basis), 'local_esrbridge'),
                'canbedue' => isset($canbedue[$userid]),
            ];
        }
        $action = self::get_url($courseid)->out(false);
        return ['rows' => $rows, 'hasrows' => (bool) $rows, 'action' => $action, 'sesskey' => sesskey()];
    }

    /**
     * Returns the uncounted work in a course. A recent sitting is compared again, because its package may have reported since.
     *
     * @param int $courseid
     * @return result[] by user id
     */
    private static function list_uncounted(int $courseid): array {
        $uncounted = confirmations::list_uncounted($courseid);
        $recent = array_filter($uncounted, fn($work) => $work->basis === basis::ATTEMPT && $work->time > time() - DAYSECS);
        $iscompared = $recent && work_checks::compare_if_free(array_keys($recent));
        return $iscompared ? confirmations::list_uncounted($courseid) : $uncounted;
    }
}
