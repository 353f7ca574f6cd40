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

    /** @var string Whether the work in a course c matters: it has an ID number, or another course needs it. */
    public const IS_READ = "(c.idnumber <> '' OR c.id IN (SELECT courseinstance FROM {course_completion_criteria}))";

    /** @var \stdClass[]|null The result of load(), for the length of a request or task. */
    private static ?array $cache = null;

    /**
     * Returns the courses by id, each with its months in this plugin, or null, and its period, which may be empty.
     *
     * A course without months has those of the course that last had its ID number, so that they follow a yearly copy.
     *
     * A period in local_recompletion takes precedence, because that plugin resets the course whatever this one says.
     *
     * @param bool $isfresh
     * @return array
     */
    public static function load(bool $isfresh = false): array {
        global $DB;
        if (self::$cache === null || $isfresh) {
            $sql = "SELECT c.id, c.idnumber, c.fullname, c.enablecompletion, c.visible, c.timecreated, p.months
                      FROM {course} c
                 LEFT JOIN {local_esrbridge_course} p ON p.courseid = c.id
                     WHERE c.idnumber <> '' AND c.id <> ?
                  ORDER BY c.id";
            self::$cache = $DB->get_records_sql($sql, [SITEID]);
            $recompletiondays = recompletion::load_periods();
            $remembered = array_column($DB->get_records_select(self::TABLE, 'idnumber IS NOT NULL', null, 'id'), 'months', 'idnumber');
            foreach (self::$cache as $course) {
                $course->recompletiondays = $recompletiondays[$course->id] ?? 0;
                self::set_period($course, $course->months ?? $remembered[$course->idnumber] ?? null);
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
        $tracked = array_filter(self::by_idnumber(), fn($course) => $course->enablecompletion);
        return array_values(array_map(self::describe_course(...), $tracked));
    }

    /**
     * Describes a course.
     *
     * @param \stdClass $course
     * @return array
     */
    public static function describe_course(\stdClass $course): array {
        return [
            'id' => (int) $course->id,
            'idnumber' => $course->idnumber,
            'name' => format_string($course->fullname, true, ['context' => \context_system::instance(), 'escape' => false]),
            'period' => $course->period,
            'created' => (int) $course->timecreated,
            'visible' => (bool) $course->visible,
        ];
    }

    /**
     * Returns a digest of the kinds and names of each course's graded activities, by course id.
     *
     * Digits are left out, because a copy's activities are often given another year.
     *
     * @return string[]
     */
    public static function digest_activities(): array {
        global $DB;
        $names = [];
        $items = $DB->get_recordset('grade_items', ['itemtype' => 'mod'], '', 'id, courseid, itemmodule, itemname');
        foreach ($items as $item) {
            $names[$item->courseid][] = $item->itemmodule . preg_replace('/[\d\s]+/', '', (string) $item->itemname);
        }
        $items->close();
        return array_map(function (array $own): string {
            sort($own);
            return md5(implode("\n", $own));
        }, $names);
    }

    /**
     * Returns the courses as load() would with other periods.
     *
     * @param array $months the new periods by course id
     * @return array
     */
    public static function preview(array $months): array {
        $courses = array_map(fn($course) => clone $course, self::load());
        foreach (array_intersect_key($courses, $months) as $id => $course) {
            self::set_period($course, $months[$id]);
        }
        return $courses;
    }

    /**
     * Sets how long a course's completions are valid. With 0, those earned in Moodle never expire; null is undecided.
     *
     * @param int $courseid
     * @param int|null $months
     */
    public static function set_months(int $courseid, ?int $months): void {
        global $DB;
        $idnumber = $DB->get_field('course', 'idnumber', ['id' => $courseid]);
        $DB->delete_records(self::TABLE, ['courseid' => $courseid]);
        $DB->set_field(self::TABLE, 'idnumber', null, ['idnumber' => $idnumber]);
        if ($months !== null) {
            $DB->insert_record(self::TABLE, ['courseid' => $courseid, 'months' => $months, 'idnumber' => $idnumber]);
        }
        self::$cache = null;
    }

    /**
     * Stores the period of each course whose ID number has changed or moved under that ID number.
     */
    public static function remember_periods(): void {
        global $DB;
        $stored = $DB->get_records_menu(self::TABLE, null, '', 'courseid, idnumber');
        self::load(true);
        foreach (self::by_idnumber() as $course) {
            if ($course->months !== null && ($stored[$course->id] ?? null) !== $course->idnumber) {
                self::set_months($course->id, $course->months);
            }
        }
    }

    /**
     * Returns the ID numbers that were taken from a course with a period, and that no course has now.
     *
     * @return array
     */
    public static function list_lost_idnumbers(): array {
        global $DB;
        $sql = "SELECT p.idnumber
                  FROM {local_esrbridge_course} p
                  JOIN {course} c ON c.id = p.courseid AND c.idnumber = ''
                 WHERE p.idnumber <> '' AND p.idnumber NOT IN (SELECT idnumber FROM {course})";
        return $DB->get_fieldset_sql($sql);
    }

    /**
     * Accepts that the courses that have lost their ID numbers are retired. Each keeps its period.
     */
    public static function forget_lost_idnumbers(): void {
        global $DB;
        foreach (self::list_lost_idnumbers() as $idnumber) {
            $DB->set_field(self::TABLE, 'idnumber', null, ['idnumber' => $idnumber]);
        }
    }

    /**
     * Sets a loaded course's months and period.
     *
     * @param \stdClass $course
     * @param int|null $months
     */
    private static function set_period(\stdClass $course, ?int $months): void {
        $course->months = $months;
        $course->period = $course->recompletiondays ? "$course->recompletiondays day" : ($months ? "$months month" : '');
    }
}
