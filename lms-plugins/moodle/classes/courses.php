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
 * The courses that have an ID number, which the bridge's mappings call certifications, and their validity periods.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class courses {
    /** @var string The table of validity periods. */
    public const TABLE = 'local_esrbridge_course';

    /** @var \stdClass[]|null The result of load(), for the length of a request or task. */
    private static ?array $cache = null;

    /**
     * Returns the courses by id, each with its months in this plugin and its period, which may be empty.
     *
     * A period in local_recompletion takes precedence, because that plugin resets the course whatever this one says.
     *
     * @param bool $isfresh
     * @return array
     */
    public static function load(bool $isfresh = false): array {
        global $DB;
        if (self::$cache === null || $isfresh) {
            $sql = "SELECT c.id, c.idnumber, c.fullname, c.enablecompletion, c.visible, p.months
                      FROM {course} c
                 LEFT JOIN {local_esrbridge_course} p ON p.courseid = c.id
                     WHERE c.idnumber <> '' AND c.id <> ?
                  ORDER BY c.id";
            self::$cache = $DB->get_records_sql($sql, [SITEID]);
            $recompletiondays = recompletion::load_periods();
            foreach (self::$cache as $course) {
                $course->recompletiondays = $days = $recompletiondays[$course->id] ?? 0;
                $course->period = $days ? "$days day" : ($course->months ? "$course->months month" : '');
            }
        }
        return self::$cache;
    }

    /**
     * Returns the courses by ID number. Of several with the same, the oldest counts.
     *
     * @return array
     */
    public static function by_idnumber(): array {
        return array_column(array_reverse(self::load()), null, 'idnumber');
    }

    /**
     * Returns how many days before its expiry a course is reset, so that it can be renewed in time.
     *
     * @return int
     */
    public static function get_renewal_days(): int {
        return (int) get_config('local_esrbridge', 'renewaldays');
    }

    /**
     * Describes the courses that track completion.
     *
     * @return array
     */
    public static function describe(): array {
        return array_values(array_map(fn($course) => [
            'idnumber' => $course->idnumber,
            'name' => format_string($course->fullname, true, ['context' => \context_system::instance(), 'escape' => false]),
            'period' => $course->period,
        ], array_filter(self::by_idnumber(), fn($course) => $course->enablecompletion)));
    }

    /**
     * Returns a warning for each new period that would shorten existing completions' validity.
     *
     * @param array $months the new periods by course id
     * @return array sentences
     */
    public static function warn_of_changes(array $months): array {
        global $DB;
        $warnings = [];
        foreach (array_intersect_key(self::load(), array_filter($months)) as $id => $course) {
            $isshorter = $months[$id] < $course->months;
            $where = 'course = ? AND timecompleted > 0 AND timecompleted < ?';
            $count = $DB->count_records_select('course_completions', $where, [$id, clock::add(time(), "-$months[$id] month")]);
            if (!$course->recompletiondays && ($isshorter || (!$course->months && $count))) {
                $values = ['course' => $course->idnumber, 'old' => $course->months, 'new' => $months[$id], 'count' => $count];
                $warnings[] = get_string($isshorter ? 'warnshorter' : 'warnfirst', 'local_esrbridge', $values);
            }
        }
        return $warnings;
    }

    /**
     * Sets how long a course's completions are valid. With 0, those earned in Moodle never expire.
     *
     * @param int $courseid
     * @param int $months
     */
    public static function set_months(int $courseid, int $months): void {
        global $DB;
        $DB->delete_records(self::TABLE, ['courseid' => $courseid]);
        if ($months) {
            $DB->insert_record(self::TABLE, ['courseid' => $courseid, 'months' => $months]);
        }
        self::$cache = null;
    }
}
