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
 * Finds what is wrong with a site although the bridge's calls succeed.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class health {
    /** @var string[] Without these, courses neither expire nor complete. */
    private const TASKS = [task\expire_training::class, \core\task\completion_regular_task::class];

    /**
     * Returns the problems, each with a code, a course's ID number or nothing, whether that is used, a count and a detail.
     *
     * @return array
     */
    public static function list_problems(): array {
        global $DB;
        $counts = array_fill_keys(self::check_tasks(), 1) + array_filter([
            'function-missing' => self::count_missing_functions(),
            'resets-waiting' => $DB->count_records(resets::TABLE, ['state' => resets::WAITING]),
        ]);
        $problems = [];
        foreach ($counts as $code => $count) {
            $problems[] = ['code' => $code, 'course' => '', 'used' => true, 'count' => $count];
        }
        foreach (courses::list_lost_idnumbers() as $idnumber) {
            $problems[] = ['code' => 'idnumber-missing', 'course' => $idnumber, 'used' => true, 'count' => 1];
        }
        foreach (array_intersect_key(course_archives::count_detached(), courses::load()) as $id => $count) {
            $idnumber = courses::load()[$id]->idnumber;
            $problems[] = ['code' => 'archives-detached', 'course' => $idnumber, 'used' => true, 'count' => $count];
        }
        $copied = $DB->get_fieldset_select(ledger::TABLE, 'DISTINCT courseid', "state = 'current' AND origin = 'bridge'");
        foreach (self::check_courses() as $id => $codes) {
            $course = courses::load()[$id];
            $isused = $course->period || in_array($id, $copied);
            $values = ['course' => $course->idnumber, 'used' => $isused, 'count' => 1];
            foreach ($codes as $code => $detail) {
                $problems[] = ['code' => $code, 'detail' => $detail] + $values;
            }
        }
        return array_map(fn($problem) => $problem + ['detail' => ''], $problems);
    }

    /**
     * Returns what keeps each course from working with the bridge: an activity's name or nothing, by course id and code.
     *
     * @return array
     */
    public static function check_courses(): array {
        global $DB;
        $withcriteria = array_flip($DB->get_fieldset_select('course_completion_criteria', 'DISTINCT course', ''));
        $enabled = ['enrol' => 'manual', 'status' => ENROL_INSTANCE_ENABLED];
        $enrollable = enrol_is_enabled('manual') ? array_flip($DB->get_fieldset('enrol', 'courseid', $enabled)) : [];
        $recurring = array_flip(standing_criteria::list_timed_courses());
        $byidnumber = courses::by_idnumber();
        $problems = [];
        foreach (courses::load() as $course) {
            $faults = [
                'completion-off' => !$course->enablecompletion,
                'criteria-missing' => !isset($withcriteria[$course->id]),
                'criteria-recur' => $course->period && isset($recurring[$course->id]),
                'enrolment-off' => !isset($enrollable[$course->id]),
                'period-missing' => !$course->period && $course->months === null,
                'idnumber-shared' => $byidnumber[$course->idnumber] !== $course,
            ];
            $problems[$course->id] = array_fill_keys(array_keys(array_filter($faults)), '');
            $problems[$course->id] += $course->period ? renewal_obstacles::find($course->id) : [];
        }
        return $problems;
    }

    /**
     * Returns the codes of what is wrong with cron and the tasks.
     *
     * @return array
     */
    private static function check_tasks(): array {
        $tasks = array_map(\core\task\manager::get_scheduled_task(...), self::TASKS);
        $yesterday = time() - DAYSECS;
        $isstopped = get_config('tool_task', 'lastcronstart') < $yesterday || get_config('core', 'cron_enabled') === '0';
        $isfailing = fn($task) => $task->get_fail_delay() || (!$isstopped && $task->get_next_run_time() < $yesterday);
        $enabled = array_filter($tasks, fn($task) => $task && !$task->get_disabled());
        return array_keys(array_filter([
            'cron-stopped' => $isstopped,
            'task-disabled' => count($enabled) < count($tasks),
            'task-failing' => array_filter($enabled, $isfailing),
        ]));
    }

    /**
     * Returns the number of the plugin's functions that none of the caller's services has.
     *
     * @return int
     */
    private static function count_missing_functions(): int {
        global $DB, $USER;
        $where = "component = 'local_esrbridge' AND name <> 'local_esrbridge_ask'
                  AND name NOT IN (SELECT f.functionname
                                     FROM {external_services_functions} f
                                     JOIN {external_tokens} t ON t.externalserviceid = f.externalserviceid
                                    WHERE t.userid = ?)";
        return $DB->count_records_select('external_functions', $where, [$USER->id]);
    }
}
