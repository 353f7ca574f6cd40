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
 * Works with the plugin local_recompletion, which a site may or may not have.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class recompletion {
    /**
     * Returns the days after which it resets each course, by course id.
     *
     * @return array
     */
    public static function load_periods(): array {
        global $DB;
        $sql = "SELECT d.course, d.value
                  FROM {local_recompletion_config} d
                  JOIN {local_recompletion_config} t ON t.course = d.course AND t.name = 'recompletiontype'
                 WHERE d.name = 'recompletionduration' AND " . $DB->sql_compare_text('t.value') . " = 'period'";
        $seconds = self::is_installed() ? $DB->get_records_sql_menu($sql) : [];
        return array_map(fn($duration) => (int) ceil((int) $duration / DAYSECS), $seconds);
    }

    /**
     * Returns the times of the completions that it has archived, by user id and course id.
     *
     * @param array $userids
     * @return array
     */
    public static function load_archive(array $userids): array {
        global $DB;
        $archive = [];
        $rows = self::is_installed() ? $DB->get_records_list('local_recompletion_cc', 'userid', $userids, 'id') : [];
        foreach (array_filter($rows, fn($row) => $row->timecompleted > 0) as $row) {
            $archive[$row->userid][$row->course][] = (int) $row->timecompleted;
        }
        return $archive;
    }

    /**
     * Returns whether it is enabled in a course.
     *
     * @param int $courseid
     * @return bool
     */
    public static function is_enabled(int $courseid): bool {
        global $CFG;
        if (!self::is_installed()) {
            return false;
        }
        require_once($CFG->dirroot . '/local/recompletion/locallib.php');
        return !empty(local_recompletion_get_config(get_course($courseid))->recompletiontype);
    }

    /**
     * Returns whether it sends its own message about a reset of a course.
     *
     * @param int $courseid
     * @return bool
     */
    public static function sends_message(int $courseid): bool {
        if (!self::is_enabled($courseid)) {
            return false;
        }
        $config = local_recompletion_get_config(get_course($courseid));
        return !empty($config->recompletionnotify ?? $config->recompletionemailenable ?? null); // Its releases differ.
    }

    /**
     * Lets it reset a user's course by its own settings, in a course where it is enabled.
     *
     * @param int $userid
     * @param int $courseid
     */
    public static function reset(int $userid, int $courseid): void {
        $course = get_course($courseid);
        (new \local_recompletion\task\check_recompletion())->reset_user($userid, $course, local_recompletion_get_config($course));
    }

    /**
     * Returns whether it is installed.
     *
     * @return bool
     */
    private static function is_installed(): bool {
        return get_config('local_recompletion', 'version') && \core_component::get_component_directory('local_recompletion');
    }
}
