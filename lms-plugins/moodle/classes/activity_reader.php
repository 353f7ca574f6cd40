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
 * Reads what users did in one activity or grade item, from Moodle's tables and from the recorded events.
 *
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class activity_reader {
    /** @var array The rows of course_modules_completion, by user id, course id and course module id. */
    private array $progress = [];

    /** @var marks The users' grades. */
    public readonly marks $marks;

    /** @var recorded_work The users' recorded work. */
    private recorded_work $recorded;

    /** @var attempts The users' attempts. */
    private attempts $attempts;

    /** @var packages The users' sittings in packages. */
    private packages $packages;

    /** @var contributions The users' work in other activities. */
    private contributions $contributions;

    /**
     * Loads the users' progress.
     *
     * @param array $userids
     */
    public function __construct(array $userids) {
        global $DB;
        $this->marks = new marks($userids);
        $this->recorded = new recorded_work($userids);
        $this->attempts = new attempts($userids);
        $this->packages = new packages($userids, $this->recorded);
        $this->contributions = new contributions($userids, $this->recorded);
        [$in, $params] = $DB->get_in_or_equal($userids);
        $sql = "SELECT p.id, p.userid, p.coursemoduleid, p.completionstate, p.overrideby, p.timemodified, cm.course,
                       v.timecreated AS timeviewed
                  FROM {course_modules_completion} p
                  JOIN {course_modules} cm ON cm.id = p.coursemoduleid
                  JOIN {course} c ON c.id = cm.course AND " . courses::IS_READ . "
             LEFT JOIN {course_modules_viewed} v ON v.coursemoduleid = cm.id AND v.userid = p.userid
                 WHERE p.userid $in AND (p.completionstate IN (?, ?) OR (p.completionstate = ? AND cm.completionpassgrade = 0))";
        $states = [COMPLETION_COMPLETE, COMPLETION_COMPLETE_PASS, COMPLETION_COMPLETE_FAIL];
        foreach ($DB->get_records_sql($sql, [...$params, ...$states]) as $row) {
            $this->progress[$row->userid][$row->course][$row->coursemoduleid] = $row;
        }
    }

    /**
     * Returns the ids of the activities in a course that Moodle counts as complete for a user.
     *
     * @param int $userid
     * @param int $courseid
     * @return int[]
     */
    public function list_complete(int $userid, int $courseid): array {
        return array_keys($this->progress[$userid][$courseid] ?? []);
    }

    /**
     * Returns the criterion of an activity's completion.
     *
     * @param int $userid
     * @param course_structure $course
     * @param \cm_info $activity
     * @param bool $ismet
     * @return criterion
     */
    public function read_activity(int $userid, course_structure $course, \cm_info $activity, bool $ismet): criterion {
        $part = "cm$activity->id";
        $item = $course->find_item($activity);
        $passscore = $item?->grademax > 0 ? $item->gradepass / $item->grademax : 0;
        $needsgrade = $activity->completiongradeitemnumber !== null;
        $attempts = $this->list_attempts($userid, $activity, $item, $needsgrade);
        $results = [...self::select_passes($attempts, $passscore), ...$this->list_confirmations($userid, $course->id, $part)];
        if ($activity->modname === 'assign' && !$needsgrade) {
            $unmarked = array_filter($attempts, fn($attempt) => $attempt->score === null); // Handing in is enough.
            array_push($results, ...array_map(fn($attempt) => $attempt->with_basis(basis::ATTEMPT), $unmarked));
        }
        $progress = $this->progress[$userid][$course->id][$activity->id] ?? null;
        $views = $progress ? $this->list_views($userid, $activity, $progress) : [];
        $isviewed = course_structure::needs_only_view($activity);
        $signoffs = $progress?->overrideby ? [new result($progress->timemodified, basis::SIGN_OFF)] : [];
        // From 5.3, Moodle re-dates a sign-off when it notices a passing grade, even after a mere view.
        $doubtful = $progress?->completionstate == COMPLETION_COMPLETE_PASS ? $signoffs : [];
        $haspassed = (bool) array_filter($results, fn($result) => basis::is_assessed($result->basis));
        $needsnopass = !$haspassed && ($isviewed || course_structure::is_unassessed($activity));
        $isticked = $activity->completion == COMPLETION_TRACKING_MANUAL;
        $islook = $isviewed && !$isticked;
        $isoverridden = false;
        if ($signoffs && !$doubtful) {
            // The learner's own tick replaces an override, but Moodle keeps one whatever they open.
            $later = array_filter($views, fn($view) => $islook && $view->time > $progress->timemodified);
            array_push($results, ...$signoffs, ...array_map(self::to_look(...), $later));
            $isown = fn($result) => $result->basis === basis::VIEW && $result->time > $progress->timemodified;
            $isoverridden = $needsnopass && !array_filter($results, $isown);
        } else if ($progress && $isticked) {
            $results[] = new result($progress->timemodified, basis::VIEW);
        } else if ($views && $isviewed) {
            $views = array_map(self::to_look(...), $views);
            array_push($results, ...$views);
        } else if ($progress && !$results) {
            $results = self::explain_without_pass($attempts, $progress->timemodified, (bool) $activity->completionpassgrade);
        }
        $isoptional = $needsnopass && !$isoverridden;
        // Someone who opens a policy that is already ticked or answered may have read it again.
        $doubts = $isoptional ? $views : [...$doubtful, ...$this->list_doubts($userid, $activity, $item, $passscore)];
        return new criterion(
            $results,
            $ismet,
            $isoptional,
            $part,
            doubts: $doubts,
            attempts: $attempts,
            isoverridden: $isoverridden,
            needsonlylook: $needsnopass && $islook
        );
    }

    /**
     * Returns the criterion of one grade.
     *
     * @param int $userid
     * @param course_structure $course
     * @param \stdClass $item
     * @param float $passscore the share of the full marks that it needs
     * @param bool $ismet
     * @return criterion
     */
    public function read_grade(int $userid, course_structure $course, \stdClass $item, float $passscore, bool $ismet): criterion {
        $activity = $course->find_activity($item);
        $part = $activity ? "cm$activity->id" : "item$item->id";
        $attempts = $this->list_attempts($userid, $activity, $item, true);
        $results = [...self::select_passes($attempts, $passscore), ...$this->list_confirmations($userid, $course->id, $part)];
        $doubts = $this->list_doubts($userid, $activity, $item, $passscore);
        return new criterion($results, $ismet, part: $part, doubts: $doubts, attempts: $attempts);
    }

    /**
     * Returns the criterion of a grade in a total that is high enough, although that grade alone may not be.
     *
     * @param int $userid
     * @param course_structure $course
     * @param \stdClass $item
     * @param float $passscore
     * @param bool $ismet
     * @return criterion
     */
    public function read_summand(int $userid, course_structure $course, \stdClass $item, float $passscore, bool $ismet): criterion {
        $criterion = $this->read_grade($userid, $course, $item, $passscore, $ismet);
        if ($criterion->results) {
            return $criterion;
        }
        $attempts = $this->list_attempts($userid, $course->find_activity($item), $item, true);
        $results = self::explain_without_pass($attempts, (int) $this->marks->get_grade($userid, $item->id)->timemodified, false);
        return new criterion($results, $ismet, part: $criterion->part);
    }

    /**
     * Returns the days on which an assessor said that a user passed a part again.
     *
     * @param int $userid
     * @param int $courseid
     * @param string $part
     * @return result[]
     */
    public function list_confirmations(int $userid, int $courseid, string $part): array {
        $rows = $this->recorded->list_rows($userid, $courseid, $part, recorded_work::CONFIRMATION);
        return array_map(fn($row) => new result($row->timecreated, basis::SIGN_OFF), $rows);
    }

    /**
     * Returns the attempts that reach a score.
     *
     * @param result[] $attempts
     * @param float $score
     * @return result[]
     */
    public static function select_passes(array $attempts, float $score): array {
        $ispass = fn($attempt) => $attempt->score !== null && $attempt->score + marks::PRECISION >= $score;
        return array_values(array_filter($attempts, $ispass));
    }

    /**
     * Returns a user's attempts, or else the mark that a teacher entered. A mark over attempts only corrects them.
     *
     * @param int $userid
     * @param \cm_info|null $activity
     * @param \stdClass|null $item
     * @param bool $needsgrade
     * @return result[]
     */
    private function list_attempts(int $userid, ?\cm_info $activity, ?\stdClass $item, bool $needsgrade): array {
        if ($activity && !attempts::can_read($activity->modname)) {
            // Its old work is never archived, so a grade by itself may be last year's with a comment.
            $grade = $this->marks->get_grade($userid, $item->id ?? 0);
            return match (true) {
                course_structure::is_unassessed($activity) => [],
                $needsgrade => $this->contributions->list_marked($userid, $activity, $grade),
                default => $this->contributions->list_unmarked($userid, $activity),
            };
        }
        $attempts = $activity ? $this->attempts->list_results($userid, $activity) : [];
        if (in_array($activity?->modname, attempts::MARKED_BY_HAND, true)) {
            $attempts = $this->marks->add_override($userid, $item->id ?? 0, $attempts);
        }
        if ($activity?->modname === 'scorm') {
            array_push($attempts, ...$this->packages->list_passes($userid, $activity));
        }
        return $attempts ?: $this->marks->list_results($userid, $item->id ?? 0);
    }

    /**
     * Returns the first view of an activity that is complete, and the last.
     *
     * @param int $userid
     * @param \cm_info $activity
     * @param \stdClass $progress
     * @return result[]
     */
    private function list_views(int $userid, \cm_info $activity, \stdClass $progress): array {
        $rows = $this->recorded->list_rows($userid, $activity->course, "cm$activity->id", recorded_work::VIEW);
        $times = array_filter([$progress->timeviewed, ...array_column($rows, 'timecreated')]);
        return array_map(fn($time) => new result($time, basis::VIEW), array_values($times));
    }

    /**
     * Returns a view of an activity that needs nothing else.
     *
     * @param result $view
     * @return result
     */
    private static function to_look(result $view): result {
        return new result($view->time, basis::VIEW, islook: true);
    }

    /**
     * Returns the work at an assessment that may have been a new pass.
     *
     * @param int $userid
     * @param \cm_info|null $activity
     * @param \stdClass|null $item
     * @param float $passscore
     * @return result[]
     */
    private function list_doubts(int $userid, ?\cm_info $activity, ?\stdClass $item, float $passscore): array {
        $isother = $activity && !attempts::can_read($activity->modname);
        $grade = $this->marks->get_grade($userid, $item->id ?? 0);
        $doubts = $grade?->isentered ? self::select_passes($this->marks->list_savings($userid, $item->id), $passscore) : [];
        if ($isother) {
            return [...$doubts, ...$this->contributions->list_visits($userid, $activity)];
        }
        if ($activity?->modname !== 'scorm') {
            return $doubts;
        }
        // A sitting that ended in a failure, or is unfinished, is none.
        $attempts = $this->attempts->list_results($userid, $activity);
        $latest = result::choose_best($attempts);
        $ispassed = $latest && self::select_passes([$latest], $passscore);
        return $ispassed ? [...$doubts, ...$this->packages->list_doubts($userid, $activity)] : $doubts;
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
}
