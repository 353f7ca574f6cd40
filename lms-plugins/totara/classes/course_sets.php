<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * One path of a certification: its course sets, joined by "then", "and" and "or" as Totara joins them.
 */
final class course_sets {
    public const PRIMARY_PATH = 1;
    public const RENEWAL_PATH = 2;

    /** Totara's values of completiontype. */
    public const ALL_COURSES = 1;
    public const ANY_COURSE = 2;
    public const SOME_COURSES = 3;
    public const OPTIONAL = 4;

    /** Totara's values of nextsetoperator. Any other means "then". */
    public const OR_NEXT = 2;
    public const AND_NEXT = 3;

    /** Selects the programid and courseid of every course in a program. */
    public const COURSES_SQL = "SELECT DISTINCT s.programid, COALESCE(c.courseid, k.iteminstance) AS courseid
              FROM {prog_courseset} s
         LEFT JOIN {prog_courseset_course} c ON c.coursesetid = s.id
         LEFT JOIN {comp_criteria} k ON k.competencyid = s.competencyid AND k.itemtype = 'coursecompletion'";

    private $sets;

    /**
     * Returns the paths of all certifications, by certification id and path.
     *
     * @return self[][]
     */
    public static function load_all(): array {
        global $DB;
        $sql = "SELECT s.*, p.certifid, m.aggregationmethod, COALESCE(c.courseid, k.iteminstance) AS courseid
                  FROM {prog_courseset} s
                  JOIN {prog} p ON p.id = s.programid AND p.certifid > 0
             LEFT JOIN {prog_courseset_course} c ON c.coursesetid = s.id
             LEFT JOIN {comp} m ON m.id = s.competencyid
             LEFT JOIN {comp_criteria} k ON k.competencyid = m.id AND k.itemtype = 'coursecompletion'
              ORDER BY s.sortorder, s.id";
        $sets = $paths = [];
        foreach ($DB->get_recordset_sql($sql) as $row) {
            $sets += [$row->id => $row];
            $sets[$row->id]->courseids[] = (int) $row->courseid;
        }
        foreach ($sets as $set) {
            if ($set->aggregationmethod) {
                $set->completiontype = $set->aggregationmethod == self::ALL_COURSES ? self::ALL_COURSES : self::ANY_COURSE;
            }
            $path = $paths[$set->certifid][$set->certifpath] ?? new self([]);
            $path->sets[] = $set;
            $paths[$set->certifid][$set->certifpath] = $path;
        }
        return $paths;
    }

    /**
     * @param \stdClass[] $sets rows of prog_courseset in order, each with its courseids
     */
    public function __construct(array $sets) {
        $this->sets = $sets;
    }

    public function list_courses(): array {
        return array_unique(array_merge([], ...array_column($this->sets, 'courseids')));
    }

    /**
     * Returns the basis on which these courses complete the path, or null if they do not.
     *
     * @param basis[] $courses the completed ones, by course id
     */
    public function find_basis(array $courses): ?basis {
        $groups = $alternatives = $joined = [];
        foreach ($this->sets as $set) {
            $operator = $set === end($this->sets) ? 0 : $set->nextsetoperator;
            $completed = array_intersect_key($courses, array_flip($set->courseids));
            $joined[] = basis::require_some($completed, self::count_needed($set, count($completed)));
            if ($operator == self::AND_NEXT) {
                continue;
            }
            $alternatives[] = basis::require_all($joined);
            $joined = [];
            if ($operator != self::OR_NEXT) {
                $groups[] = basis::require_some($alternatives, 1);
                $alternatives = [];
            }
        }
        return basis::require_all($groups);
    }

    /**
     * Returns the basis of those courses that are not optional, for a path that has gained courses since it was completed.
     *
     * @param basis[] $courses the completed ones, by course id
     */
    public function find_partial_basis(array $courses): basis {
        $parts = [];
        foreach ($this->sets as $set) {
            $completed = array_intersect_key($courses, array_flip($set->courseids));
            $parts[] = basis::require_some($completed, min(count($completed), self::count_needed($set, count($completed))));
        }
        return basis::require_all($parts);
    }

    private static function count_needed(\stdClass $set, int $completed): int {
        switch ($set->completiontype) {
            case self::OPTIONAL:
                return 0;
            case self::ANY_COURSE:
                return 1;
            case self::SOME_COURSES: // Any completed course may have been needed for a minimum score.
                return $set->coursesumfieldtotal ? max(1, $set->mincourses, $completed) : $set->mincourses;
            default:
                return count(array_unique($set->courseids));
        }
    }
}
