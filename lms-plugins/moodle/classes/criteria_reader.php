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
 * Reads courses' completion criteria together with what users did towards each.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class criteria_reader {
    /** @var array The rows of course_modules_completion, by user id, course id and course module id. */
    private array $progress = [];

    /** @var array When Moodle found each criterion met, by user id, course id and criterion id. */
    private array $met = [];

    /** @var course_structure[] The courses that have been loaded, by id. */
    private array $courses = [];

    /** @var attempts The users' attempts. */
    private attempts $attempts;

    /** @var marks The users' grades. */
    private marks $marks;

    /**
     * Loads the users' progress.
     *
     * @param array $userids
     */
    public function __construct(array $userids) {
        global $CFG, $DB;
        if (!$userids) {
            return;
        }
        require_once($CFG->libdir . '/completionlib.php');
        require_once($CFG->libdir . '/gradelib.php');
        $this->attempts = new attempts($userids);
        $this->marks = new marks($userids);
        [$in, $params] = $DB->get_in_or_equal($userids);
        $sql = "SELECT p.id, p.userid, p.coursemoduleid, p.overrideby, p.timemodified, cm.course, v.timecreated AS timeviewed
                  FROM {course_modules_completion} p
                  JOIN {course_modules} cm ON cm.id = p.coursemoduleid
                  JOIN {course} c ON c.id = cm.course AND c.idnumber <> ''
             LEFT JOIN {course_modules_viewed} v ON v.coursemoduleid = cm.id AND v.userid = p.userid
                 WHERE p.userid $in AND (p.completionstate IN (?, ?) OR (p.completionstate = ? AND cm.completionpassgrade = 0))";
        $states = [COMPLETION_COMPLETE, COMPLETION_COMPLETE_PASS, COMPLETION_COMPLETE_FAIL];
        foreach ($DB->get_records_sql($sql, [...$params, ...$states]) as $row) {
            $this->progress[$row->userid][$row->course][$row->coursemoduleid] = $row;
        }
        // Moodle does not notice when a prerequisite is completed again.
        $sql = "SELECT m.id, m.userid, m.course, m.criteriaid, COALESCE(p.timecompleted, m.timecompleted) AS timecompleted
                  FROM {course_completion_crit_compl} m
                  JOIN {course_completion_criteria} c ON c.id = m.criteriaid
             LEFT JOIN {course_completions} p ON p.course = c.courseinstance AND p.userid = m.userid
                 WHERE m.userid $in AND m.timecompleted > 0";
        foreach ($DB->get_records_sql($sql, $params) as $row) {
            $this->met[$row->userid][$row->course][$row->criteriaid] = (int) $row->timecompleted;
        }
    }

    /**
     * Returns the criteria of a ledger's course, grouped as Moodle groups them, with the user's results.
     *
     * @param ledger $ledger
     * @return criterion
     */
    public function read(ledger $ledger): criterion {
        $met = $this->met[$ledger->userid][$ledger->course->id] ?? [];
        if (!$met && !$ledger->get_own()) {
            return new criterion(); // Most training from ESR has no work beside it.
        }
        $course = $this->courses[$ledger->course->id] ??= new course_structure($ledger->course->id);
        $bytype = [];
        foreach ($course->criteria as $row) {
            $bytype[$row->criteriatype][] = $this->read_criterion($ledger->userid, $course, $row, $met[$row->id] ?? 0);
        }
        $groups = [];
        foreach ($bytype as $type => $members) {
            $groups[] = criterion::create_group($members, $course->needs_all($type));
        }
        return criterion::create_group($groups, $course->needs_all());
    }

    /**
     * Returns one criterion. A date, a length of enrolment and leaving the course have no results.
     *
     * @param int $userid
     * @param course_structure $course
     * @param \stdClass $row
     * @param int $timemet
     * @return criterion
     */
    private function read_criterion(int $userid, course_structure $course, \stdClass $row, int $timemet): criterion {
        $ismet = $timemet > 0;
        if ($activity = $course->activities[$row->moduleinstance ?? 0] ?? null) {
            return $this->read_activity($userid, $course, $activity, $ismet);
        }
        if ($row->criteriatype == COMPLETION_CRITERIA_TYPE_GRADE) {
            return $this->read_total($userid, $course, (float) $row->gradepass, $ismet);
        }
        $basis = match ((int) $row->criteriatype) {
            COMPLETION_CRITERIA_TYPE_ROLE => basis::SIGN_OFF,
            COMPLETION_CRITERIA_TYPE_SELF => basis::VIEW,
            COMPLETION_CRITERIA_TYPE_COURSE => basis::UNKNOWN,
            default => '',
        };
        $results = $ismet && $basis ? [new result($timemet, $basis)] : [];
        return new criterion($results, $ismet, isoptional: $basis !== basis::SIGN_OFF);
    }

    /**
     * Returns the criterion of an activity.
     *
     * @param int $userid
     * @param course_structure $course
     * @param \cm_info $activity
     * @param bool $ismet
     * @return criterion
     */
    private function read_activity(int $userid, course_structure $course, \cm_info $activity, bool $ismet): criterion {
        $item = $course->find_item($activity);
        $attempts = $this->list_attempts($userid, $course, $activity, $item);
        $results = self::select_passes($attempts, self::get_pass_score($item));
        if ($activity->modname === 'assign' && $activity->completiongradeitemnumber === null) {
            $unmarked = array_filter($attempts, fn($attempt) => $attempt->score === null);
            $results += array_map(fn($attempt) => $attempt->with_basis(basis::ATTEMPT), $unmarked); // Handing in is enough.
        }
        $progress = $this->progress[$userid][$activity->course][$activity->id] ?? null;
        $isviewed = course_structure::needs_only_view($activity);
        if ($progress?->overrideby) {
            $results[] = new result($progress->timemodified, basis::SIGN_OFF);
        } else if ($progress && $activity->completion == COMPLETION_TRACKING_MANUAL) {
            $results[] = new result($progress->timemodified, basis::VIEW);
        } else if ($progress?->timeviewed && $isviewed) {
            $results[] = new result($progress->timeviewed, basis::VIEW);
        } else if ($progress && !$results) {
            $results = self::explain_without_pass($attempts, $progress->timemodified, (bool) $activity->completionpassgrade);
        }
        $wasassessed = array_filter($results, fn($result) => basis::is_assessed($result->basis));
        $isoptional = !$wasassessed && ($isviewed || course_structure::is_unassessed($activity));
        return new criterion(array_values($results), $ismet, $isoptional, "cm$activity->id");
    }

    /**
     * Returns the criterion of the course's total, which needs every grade in it again.
     *
     * An old grade can keep the total up, so a new attempt is a pass only if it would reach the total's pass mark alone.
     *
     * @param int $userid
     * @param course_structure $course
     * @param float $gradepass
     * @param bool $ismet
     * @return criterion
     */
    private function read_total(int $userid, course_structure $course, float $gradepass, bool $ismet): criterion {
        $totalid = array_column($course->items, 'id', 'itemtype')['course'] ?? 0;
        $total = $this->marks->get_grade($userid, $totalid);
        $passscore = $total?->grademax > 0 ? $gradepass / $total->grademax : 0;
        $members = [];
        foreach ($course->items as $item) {
            $grade = $this->marks->get_grade($userid, $item->id);
            $iscalculated = $item->calculation || in_array($item->itemtype, ['course', 'category']);
            if (!$grade || $iscalculated || ($grade->aggregationweight ?? 1) == 0) {
                continue;
            }
            $activity = $course->find_activity($item);
            $attempts = $this->list_attempts($userid, $course, $activity, $item);
            $results = self::select_passes($attempts, $passscore)
                ?: self::explain_without_pass($attempts, (int) $grade->timemodified, false);
            $members[] = new criterion(array_values($results), $ismet, part: $activity ? "cm$activity->id" : "item$item->id");
        }
        if (!$members || !$total || $total->finalgrade < $gradepass) {
            $members[] = new criterion([], $ismet);
        }
        $group = criterion::create_group($members, true);
        $override = self::select_passes($this->marks->list_results($userid, $totalid), $passscore);
        return $override ? new criterion($override, $ismet) : $group;
    }

    /**
     * Returns a user's attempts, or else the mark that a teacher entered. A mark over attempts only corrects them.
     *
     * @param int $userid
     * @param course_structure $course
     * @param \cm_info|null $activity
     * @param \stdClass|null $item
     * @return result[]
     */
    private function list_attempts(int $userid, course_structure $course, ?\cm_info $activity, ?\stdClass $item): array {
        if ($activity && !$course->is_readable($activity)) {
            return [];
        }
        $attempts = $activity ? $this->attempts->list_results($userid, $activity) : [];
        return $attempts ?: $this->marks->list_results($userid, $item->id ?? 0);
    }

    /**
     * Returns the results for something that Moodle counts although no attempt at it is a pass.
     *
     * @param result[] $attempts
     * @param int $time when Moodle counted it
     * @param bool $needspass
     * @return result[]
     */
    private static function explain_without_pass(array $attempts, int $time, bool $needspass): array {
        $basis = $needspass ? basis::UNKNOWN : basis::VIEW;
        return array_map(fn($attempt) => $attempt->with_basis($basis), $attempts) ?: [new result($time, basis::UNKNOWN)];
    }

    /**
     * Returns the attempts that reach a score.
     *
     * @param result[] $attempts
     * @param float $score
     * @return result[]
     */
    private static function select_passes(array $attempts, float $score): array {
        return array_filter($attempts, fn($attempt) => $attempt->score !== null && $attempt->score + marks::PRECISION >= $score);
    }

    /**
     * Returns a grade item's pass mark as a share of its full marks.
     *
     * @param \stdClass|null $item
     * @return float
     */
    private static function get_pass_score(?\stdClass $item): float {
        return $item?->grademax > 0 ? $item->gradepass / $item->grademax : 0;
    }
}
