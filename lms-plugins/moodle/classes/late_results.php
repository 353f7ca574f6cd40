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
 * Finds the activities whose result is still on its way, so that no page denies work that is about to count.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class late_results {
    /** @var int A package that has been silent for this long was abandoned, or does not report its time. */
    private const SITTING_SECONDS = 4 * HOURSECS;

    /**
     * Returns those of the parts that a renewal still needs.
     *
     * @param ledger $ledger
     * @return string[]
     */
    public static function list_parts(ledger $ledger): array {
        $missing = renewal_progress::read($ledger->get_leading())->missing;
        return $missing ? array_intersect($missing, [...self::list_packages($ledger), ...self::list_tools($ledger)]) : [];
    }

    /**
     * Returns the packages that were entered, and have not reported their time since.
     * They do that when they are unloaded, and by then the browser has already fetched the next page.
     *
     * @param ledger $ledger
     * @return string[]
     */
    private static function list_packages(ledger $ledger): array {
        global $DB;
        $sql = "SELECT w.part
                  FROM {local_esrbridge_result} w
                  JOIN {scorm_scoes} s ON s.id = w.itemid AND s.scormtype = 'sco'
                 WHERE w.userid = ? AND w.courseid = ? AND w.kind = ? AND w.timecreated > ?
                       AND NOT EXISTS (SELECT 1
                                         FROM {scorm_attempt} a
                                         JOIN {scorm_scoes_value} v ON v.attemptid = a.id
                                         JOIN {scorm_element} e ON e.id = v.elementid AND " . packages::IS_TIME . "
                                        WHERE a.userid = w.userid AND v.scoid = s.id AND v.timemodified >= w.timecreated)";
        $params = [$ledger->userid, $ledger->course->id, recorded_work::SITTING, time() - self::SITTING_SECONDS];
        return $DB->get_fieldset_sql($sql, $params);
    }

    /**
     * Returns the external tools that were opened, and still have time to send a grade.
     *
     * @param ledger $ledger
     * @return string[]
     */
    private static function list_tools(ledger $ledger): array {
        global $CFG, $DB;
        require_once($CFG->libdir . '/gradelib.php');
        $where = 'userid = ? AND courseid = ? AND kind = ? AND timecreated > ?';
        $params = [$ledger->userid, $ledger->course->id, recorded_work::VIEW, time() - contributions::GRADE_SECONDS];
        $parts = [];
        foreach ($DB->get_records_select(recorded_work::TABLE, $where, $params) as $visit) {
            $activity = get_fast_modinfo($visit->courseid, -1)->get_cms()[$visit->cmid] ?? null;
            if (!$activity || !contributions::is_done_elsewhere($activity)) {
                continue;
            }
            $grades = grade_get_grades($visit->courseid, 'mod', $activity->modname, $activity->instance, $ledger->userid);
            $item = current($grades->items);
            if ($item && $item->grades[$ledger->userid]->dategraded < $visit->timecreated) {
                $parts[] = $visit->part;
            }
        }
        return $parts;
    }
}
