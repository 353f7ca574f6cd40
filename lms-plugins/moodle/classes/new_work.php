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
 * Tells whether a learner has worked in a course since their old work was archived. Opening an activity is no work.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class new_work {
    /** @var string[] The tables that hold work, each with the column that dates it. */
    private const TIMES = [
        'quiz_attempts' => 'timemodified', 'scorm_scoes_value' => 'timemodified', 'h5pactivity_attempts' => 'timemodified',
        'xapi_states' => 'timemodified', 'lesson_attempts' => 'timeseen', 'lesson_branch' => 'timeseen',
        'assign_submission' => 'timemodified', 'assign_grades' => 'timemodified', 'choice_answers' => 'timemodified',
        'feedback_completed' => 'timemodified', 'grade_grades' => 'timemodified', 'course_modules_completion' => 'timemodified',
    ];

    /**
     * Returns whether there is new work in the parts that were archived.
     *
     * @param work $work
     * @param array $content the archive's
     * @param int $time when it was made
     * @return bool
     */
    public static function is_in(work $work, array $content, int $time): bool {
        foreach ($work->read_again($content) as $part => $tables) {
            foreach (array_intersect_key(self::TIMES, $tables) as $table => $column) {
                $isnew = fn($row) => $row[$column] > $time && self::is_work($work, $part, $table, $row);
                if (array_filter($tables[$table], $isnew)) {
                    return true;
                }
            }
        }
        return false;
    }

    /**
     * Returns whether a row is more than what Moodle stores when someone opens an activity or the gradebook.
     *
     * @param work $work
     * @param string $part
     * @param string $table
     * @param array $row
     * @return bool
     */
    private static function is_work(work $work, string $part, string $table, array $row): bool {
        return match ($table) {
            'assign_submission' => in_array($row['status'], ['draft', 'submitted'], true),
            'assign_grades' => ($row['grade'] ?? -1) >= 0,
            // An activity's own grade comes from an attempt, which is judged by itself.
            'grade_grades' => $row['finalgrade'] !== null && ($row['rawgrade'] === null || $row['overridden']),
            'course_modules_completion' => $row['completionstate']
                && ($row['overrideby'] || $work->get_activity($part)->completion == COMPLETION_TRACKING_MANUAL),
            default => true,
        };
    }
}
