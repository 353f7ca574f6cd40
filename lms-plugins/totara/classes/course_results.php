<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * The basis of each course that some users have completed. An RPL's text may be medical, so it never leaves this class.
 */
final class course_results {
    /** Totara's status of a course that was begun. Those of completed courses are higher. */
    public const IN_PROGRESS = 25;

    /** Totara's types of completion criteria. */
    private const SELF_COMPLETION = 1;
    private const ACTIVITY = 4;
    private const GRADE = 6;
    private const ROLE = 7;
    private const OTHER_COURSE = 8;

    /** Totara's aggregation method. */
    private const ANY_CRITERION = 2;

    /** The other types only wait for a date. */
    private const CRITERION_BASES = [
        self::SELF_COMPLETION => basis::SIGN_OFF, self::ROLE => basis::SIGN_OFF, self::GRADE => basis::MARK,
        self::ACTIVITY => basis::ATTEMPT, self::OTHER_COURSE => basis::UNRECORDED,
    ];
    private const MODULE_BASES = ['facetoface' => basis::ATTENDANCE, 'assign' => basis::MARK, 'workshop' => basis::MARK];

    private const UPLOAD_TEXT = 'Completion history import - imported grade = ';

    /** @var \stdClass[][][] each current completion's criteria, by user id and course id */
    private $criteria = [];

    /** @var basis[][] by user id and course id */
    private $current = [];

    /** @var basis[][][] by user id, course id and day */
    private $logged = [];

    /**
     * Returns those of the users who have a course or an activity that is complete by RPL now.
     */
    public static function find_users_with_rpl(array $userids): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($userids);
        $notuploaded = $DB->sql_like('rpl', '?', true, true, true);
        $sql = "SELECT userid FROM {course_completion_crit_compl} WHERE userid $in AND rpl <> ''
                 UNION
                SELECT userid FROM {course_completions} WHERE userid $in AND rpl <> '' AND $notuploaded";
        return $DB->get_fieldset_sql($sql, array_merge($params, $params, [self::UPLOAD_TEXT . '%']));
    }

    /**
     * Returns whether a completed course with this text of RPL was passed, here or before an upload.
     */
    public static function is_pass(string $rpl): bool {
        return $rpl === '' || self::classify_rpl($rpl) === basis::UPLOAD;
    }

    /**
     * Loads the current completions.
     */
    public function __construct(array $userids) {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($userids);
        $sql = "SELECT c.userid, c.course, c.timecompleted AS coursetime, c.rpl AS courserpl, m.timecompleted, m.rpl,
                       k.criteriatype, k.module, k.courseinstance, t.method, o.method AS overallmethod
                  FROM {course_completions} c
             LEFT JOIN {course_completion_crit_compl} m ON m.userid = c.userid AND m.course = c.course
             LEFT JOIN {course_completion_criteria} k ON k.id = m.criteriaid
             LEFT JOIN {course_completion_aggr_methd} t ON t.course = c.course AND t.criteriatype = k.criteriatype
             LEFT JOIN {course_completion_aggr_methd} o ON o.course = c.course AND o.criteriatype IS NULL
                 WHERE c.userid $in AND c.timecompleted > 0";
        foreach ($DB->get_recordset_sql($sql, $params) as $row) {
            $this->criteria[$row->userid][$row->course][] = $row;
        }
        foreach ($this->criteria as $userid => $courses) {
            foreach (array_keys($courses) as $courseid) {
                $this->examine_course($userid, $courseid);
            }
        }
    }

    /**
     * Adds archived completions from the log, which is always in English. Totara's course history does not keep the RPL.
     */
    public function load_archived(array $userids): void {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($userids);
        $where = "userid $in AND " . $DB->sql_like('description', '?');
        $params[] = '%<li>Status: Complete%';
        $pattern = '~^(?!Record not processed).*?<li>Time completed: [^<]*\((\d+)\)</li><li>RPL: (.*)</li><li>RPL grade~s';
        foreach ($DB->get_recordset_select('course_completion_log', $where, $params, 'id') as $entry) {
            if (preg_match($pattern, $entry->description, $match)) {
                [, $time, $rpl] = $match;
                $name = in_array($rpl, ['Empty (null)', "Empty ('')"], true) ? basis::UNRECORDED : self::classify_rpl($rpl);
                $this->logged[$entry->userid][$entry->courseid][clock::day($time)] = new basis($name, $time);
            }
        }
    }

    /**
     * Returns all that the users have done, by user id and course id.
     *
     * @return course_work[][]
     */
    public function load_work(array $userids): array {
        global $DB;
        $this->load_archived($userids);
        $archived = $work = [];
        foreach ($DB->get_recordset_list('course_completion_history', 'userid', $userids) as $row) {
            // One that was never current was put straight into the history, as an upload does by default.
            $logged = $this->logged[$row->userid][$row->courseid][clock::day((int) $row->timecompleted)] ?? null;
            $archived[$row->userid][$row->courseid][] = new basis($logged->name ?? basis::UPLOAD, (int) $row->timecompleted);
        }
        $classes = seminars::load_classes($userids);
        $criteria = $classes ? seminars::load_criteria(array_keys($classes)) : [];
        foreach ($userids as $userid) {
            $courses = ($this->current[$userid] ?? []) + ($archived[$userid] ?? []) + ($classes[$userid] ?? []);
            foreach (array_keys($courses) as $courseid) {
                $course = $work[$userid][$courseid] = new course_work();
                $course->current = $this->current[$userid][$courseid] ?? null;
                $course->archived = $archived[$userid][$courseid] ?? [];
                $course->classes = $classes[$userid][$courseid] ?? [];
                $course->criteria = $criteria[$userid][$courseid] ?? [];
            }
        }
        return $work;
    }

    /**
     * Returns the courses that are complete now, and were by the day of a time.
     *
     * @return basis[] by course id
     */
    public function list_current(int $userid, int $time): array {
        $lastday = clock::day($time);
        return array_filter($this->current[$userid] ?? [], function (basis $course) use ($time, $lastday) {
            return $course->time <= $time || clock::day($course->time) === $lastday;
        });
    }

    /**
     * Returns the last logged completion of each course after one day, up to another.
     *
     * @return basis[] by course id
     */
    public function list_archived(int $userid, string $afterday, string $lastday): array {
        $courses = [];
        foreach ($this->logged[$userid] ?? [] as $courseid => $days) {
            foreach ($days as $day => $course) {
                if ($day > $afterday && $day <= $lastday) {
                    $courses[$courseid] = $course;
                }
            }
        }
        return $courses;
    }

    private function examine_course(int $userid, int $courseid): basis {
        if (isset($this->current[$userid][$courseid])) {
            return $this->current[$userid][$courseid];
        }
        $rows = $this->criteria[$userid][$courseid];
        // It is stored first, because courses can require each other.
        $course = $this->current[$userid][$courseid] = new basis(basis::SIGN_OFF, $rows[0]->coursetime);
        if ((string) $rows[0]->courserpl !== '') {
            $course->name = self::classify_rpl($rows[0]->courserpl);
        } else if ($criteria = $this->combine_criteria($rows)) {
            $course->name = $criteria->name;
            $course->time = $criteria->time ? $course->time : 0;
        }
        return $course;
    }

    /**
     * Returns null if no criterion was met, so that someone must have marked the course complete.
     */
    private function combine_criteria(array $rows): ?basis {
        $bytype = $parts = [];
        foreach ($rows as $row) {
            // Work on a later day did not complete the course. An RPL stays in, because the course may have been backdated.
            $islater = clock::day((int) $row->timecompleted) > clock::day($row->coursetime) && (string) $row->rpl === '';
            $wasmet = $row->timecompleted || $row->criteriatype == self::ACTIVITY;
            if ($row->criteriatype && $wasmet && !$islater) {
                $bytype[$row->criteriatype][] = $row;
            }
        }
        foreach ($bytype as $criteria) {
            $parts[] = self::aggregate(array_map([$this, 'examine_criterion'], $criteria), $criteria[0]->method);
        }
        return $parts ? self::aggregate($parts, $rows[0]->overallmethod) : null;
    }

    private function examine_criterion(\stdClass $row): basis {
        // Deleting an activity's RPL only empties its row. The course stays complete, and still rests on the RPL.
        if ((string) $row->rpl !== '' || !$row->timecompleted) {
            return new basis(basis::PRIOR_LEARNING, $row->timecompleted ?: $row->coursetime);
        }
        if ($row->criteriatype == self::OTHER_COURSE && isset($this->criteria[$row->userid][$row->courseinstance])) {
            return $this->examine_course($row->userid, $row->courseinstance);
        }
        if (!isset(self::CRITERION_BASES[$row->criteriatype])) {
            return new basis(basis::UNKNOWN);
        }
        $name = self::MODULE_BASES[(string) $row->module] ?? self::CRITERION_BASES[$row->criteriatype];
        return new basis($name, $row->timecompleted);
    }

    public static function aggregate(array $parts, ?int $method): ?basis {
        return basis::require_some($parts, $method === self::ANY_CRITERION ? 1 : count($parts));
    }

    /**
     * Totara's course upload stores its rows as RPL, with a fixed text in the language of whoever ran it.
     */
    private static function classify_rpl(string $text): string {
        static $uploadtexts = null;
        if ($uploadtexts === null) {
            $uploadtexts = [self::strip_grade(self::UPLOAD_TEXT)];
            $strings = get_string_manager();
            foreach (array_keys($strings->get_list_of_translations(true)) as $language) {
                $uploadtexts[] = self::strip_grade($strings->get_string('rpl', 'totara_completionimport', '', $language));
            }
        }
        return in_array(self::strip_grade($text), $uploadtexts, true) ? basis::UPLOAD : basis::PRIOR_LEARNING;
    }

    private static function strip_grade(string $text): string {
        return preg_replace('/[0-9. ]/', '', $text);
    }
}
