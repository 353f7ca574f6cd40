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
 * Reads what users did in SCORM and AICC packages. Moodle reopens the old attempt by default, so that has several sittings.
 *
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class packages {
    /** @var string Joins each activity m to its attempts a and their statuses and scores v. */
    public const JOIN = "{scorm_attempt} a ON a.scormid = m.id
        JOIN {scorm_scoes_value} v ON v.attemptid = a.id
        JOIN {scorm_element} e ON e.id = v.elementid
             AND e.element IN ('x.start.time', 'cmi.core.lesson_status', 'cmi.completion_status', 'cmi.success_status',
                               'cmi.core.score.raw', 'cmi.score.raw')";

    /** @var string The columns of a value, as the class package_rules needs them. */
    public const COLUMNS = "v.scoid, e.element, v.value, v.timemodified, m.maxgrade, m.grademethod,
        m.completionstatusrequired, m.completionscorerequired, m.completionstatusallscos,
        (SELECT MAX(i.gradepass) FROM {grade_items} i
          WHERE i.courseid = m.course AND i.itemmodule = 'scorm' AND i.iteminstance = m.id) AS gradepass,
        (SELECT COUNT(1) FROM {scorm_scoes} s WHERE s.scorm = m.id AND s.scormtype = 'sco') AS scoes";

    /** @var string Whether the element e is the time spent in a learning object. */
    public const IS_TIME = "e.element IN ('cmi.core.total_time', 'cmi.total_time')";

    /** @var string Whether it is the learner's place there. Moodle dates a value only when it changes. */
    private const IS_PLACE = "e.element IN ('cmi.core.lesson_location', 'cmi.location', 'cmi.suspend_data')";

    /** @var array|null What load_usage() returns, by user id and course module id. */
    private ?array $usage = null;

    /**
     * Creates a reader.
     *
     * @param array $userids
     * @param recorded_work $recorded
     */
    public function __construct(
        /** @var int[] The users who are read together. */
        private readonly array $userids,
        /** @var recorded_work Their recorded work. */
        private readonly recorded_work $recorded
    ) {
    }

    /**
     * Returns an attempt's statuses and scores, with the pass mark that the package declares for each learning object.
     *
     * @param int $attemptid
     * @return \stdClass[]
     */
    public static function load_attempt(int $attemptid): array {
        global $DB;
        $mastery = "SELECT MAX({$DB->sql_compare_text('d.value')}) FROM {scorm_scoes_data} d
                     WHERE d.scoid = v.scoid AND d.name IN ('masteryscore', 'mastery_score')";
        $sql = "SELECT v.id, ($mastery) AS mastery, " . self::COLUMNS . ' FROM {scorm} m JOIN ' . self::JOIN . ' WHERE a.id = ?';
        return $DB->get_records_sql($sql, [$attemptid]);
    }

    /**
     * Returns the seconds that a user has spent in a package, by its own reports.
     *
     * @param int $userid
     * @param int $scormid
     * @return float
     */
    public static function read_seconds(int $userid, int $scormid): float {
        global $DB;
        $sql = 'SELECT v.value
                  FROM {scorm_attempt} a
                  JOIN {scorm_scoes_value} v ON v.attemptid = a.id
                  JOIN {scorm_element} e ON e.id = v.elementid AND ' . self::IS_TIME . '
                 WHERE a.userid = ? AND a.scormid = ?';
        return array_sum(array_map(package_rules::parse_duration(...), $DB->get_fieldset_sql($sql, [$userid, $scormid])));
    }

    /**
     * Makes a repeated result a pass if the learner worked through the package on that day. Callers hold the lock.
     *
     * This is stored, because a later sitting or a reset takes away the values that show it.
     *
     * @param array $userids
     */
    public static function accept_retakes(array $userids): void {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($userids);
        $repeats = $DB->get_records_select(recorded_work::TABLE, "userid $in AND kind = ?", [...$params, recorded_work::REPEAT]);
        if (!$repeats) {
            return;
        }
        $userids = array_unique(array_column($repeats, 'userid'));
        $packages = new self($userids, new recorded_work($userids));
        foreach ($repeats as $repeat) {
            $day = clock::day($repeat->timecreated);
            $sitting = $packages->list_sittings($repeat->userid, $repeat->courseid, $repeat->cmid)[$day] ?? null;
            $hasmoved = clock::day($packages->usage[$repeat->userid][$repeat->cmid]->timemoved ?? 0) === $day;
            if ($sitting && $hasmoved && package_rules::is_retake($sitting->seconds, $sitting->amount)) {
                $DB->set_field(recorded_work::TABLE, 'kind', recorded_work::PASS, ['id' => $repeat->id]);
            }
        }
    }

    /**
     * Returns the passes in old attempts.
     *
     * @param int $userid
     * @param \cm_info $activity
     * @return result[]
     */
    public function list_passes(int $userid, \cm_info $activity): array {
        global $DB;
        $passes = $this->list_rows($userid, $activity, recorded_work::PASS);
        $rules = ((array) $activity->get_custom_data())['customcompletionrules'] ?? [];
        if (!$passes || empty($rules['completionstatusallscos'])) {
            return array_map(fn($pass) => new result($pass->timecreated, basis::ATTEMPT, score: $pass->amount), $passes);
        }
        usort($passes, fn($first, $second) => $first->timecreated <=> $second->timecreated);
        $times = array_column($passes, 'timecreated', 'itemid');
        if (count($times) < $DB->count_records('scorm_scoes', ['scorm' => $activity->instance, 'scormtype' => 'sco'])) {
            return [];
        }
        return [new result(max($times), basis::ATTEMPT, min($times), max(array_column($passes, 'amount', 'itemid')))];
    }

    /**
     * Returns the sittings that may have been a retake. Moodle's player does not send a status that equals the last one.
     *
     * @param int $userid
     * @param \cm_info $activity
     * @return result[]
     */
    public function list_doubts(int $userid, \cm_info $activity): array {
        $sittings = $this->list_sittings($userid, $activity->course, $activity->id);
        $usage = $this->usage[$userid][$activity->id] ?? null;
        $long = array_filter($sittings, fn($sitting) => package_rules::is_long($sitting->seconds));
        // Every AICC message has the result, so there a sitting that is known to be short was only a look.
        $maybenew = fn($repeat) => !$usage?->isaicc || empty($sittings[clock::day($repeat->timecreated)]->seconds);
        $repeats = array_filter($this->list_rows($userid, $activity, recorded_work::REPEAT), $maybenew);
        $times = array_column([...$long, ...$repeats], 'timecreated');
        if (isset($sittings[clock::day($usage->timeanswered ?? 0)])) {
            $times[] = $usage->timeanswered;
        }
        return array_map(fn($time) => new result($time, basis::ATTEMPT), $times);
    }

    /**
     * Returns the first launch of each day, with the seconds that the user spent in the package from then to the next.
     *
     * @param int $userid
     * @param int $courseid
     * @param int $cmid
     * @return \stdClass[] by day
     */
    private function list_sittings(int $userid, int $courseid, int $cmid): array {
        $launches = $this->recorded->list_rows($userid, $courseid, "cm$cmid", recorded_work::LAUNCH);
        if ($launches) {
            $this->usage ??= $this->load_usage();
        }
        $sittings = [];
        foreach ($launches as $index => $launch) {
            $total = $launches[$index + 1]->amount ?? $this->usage[$userid][$cmid]->seconds ?? 0;
            $launch->seconds = max(0, $total - $launch->amount);
            $sittings[clock::day($launch->timecreated)] = $launch;
        }
        return $sittings;
    }

    /**
     * Returns a user's recorded rows of one kind.
     *
     * @param int $userid
     * @param \cm_info $activity
     * @param string $kind
     * @return \stdClass[]
     */
    private function list_rows(int $userid, \cm_info $activity, string $kind): array {
        return $this->recorded->list_rows($userid, $activity->course, "cm$activity->id", $kind);
    }

    /**
     * Returns the seconds spent in the packages that the users have launched again, and when they last moved and answered.
     *
     * @return array by user id and course module id
     */
    private function load_usage(): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($this->userids);
        $sql = "SELECT v.id, a.userid, cm.id AS cmid, m.version, e.element, v.timemodified,
                       CASE WHEN " . self::IS_TIME . " THEN v.value END AS duration
                  FROM (SELECT DISTINCT userid, cmid FROM {local_esrbridge_result} WHERE userid $in AND kind = ?) l
                  JOIN {course_modules} cm ON cm.id = l.cmid
                  JOIN {scorm} m ON m.id = cm.instance
                  JOIN {scorm_attempt} a ON a.scormid = m.id AND a.userid = l.userid
                  JOIN {scorm_scoes_value} v ON v.attemptid = a.id
                  JOIN {scorm_element} e ON e.id = v.elementid
                 WHERE " . self::IS_TIME . ' OR ' . self::IS_PLACE . ' OR ' . $DB->sql_like('e.element', '?');
        $usage = [];
        foreach ($DB->get_records_sql($sql, [...$params, recorded_work::LAUNCH, 'cmi.interactions%result']) as $row) {
            $empty = ['isaicc' => $row->version === 'AICC', 'seconds' => 0, 'timemoved' => 0, 'timeanswered' => 0];
            $package = $usage[$row->userid][$row->cmid] ??= (object) $empty;
            if ($row->duration !== null) {
                $package->seconds += package_rules::parse_duration($row->duration);
                continue;
            }
            $package->timemoved = max($package->timemoved, $row->timemodified);
            if (str_starts_with($row->element, 'cmi.interactions')) {
                $package->timeanswered = max($package->timeanswered, $row->timemodified);
            }
        }
        return $usage;
    }
}
