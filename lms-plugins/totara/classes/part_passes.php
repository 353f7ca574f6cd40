<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Users' recent passes in the courses of certifications and programmes, which no completion of those accounts for.
 */
final class part_passes {
    /**
     * Returns the passes as rows of userid, id (of the course), timecompleted and kind.
     *
     * The kind is "superseded" if the bridge has recorded ESR's training of that day or later. Passes that would
     * complete a certification are one row of the kind "unassigned", with the id of its program. The rest are a "part".
     */
    public static function load(array $userids, int $since): iterable {
        global $DB;
        $programids = [];
        foreach ($DB->get_recordset_sql(course_sets::COURSES_SQL) as $part) {
            $programids[$part->courseid][$part->programid] = true;
        }
        [$own, $brought] = self::load_last_completions($userids);
        [$in, $params] = $DB->get_in_or_equal($userids);
        $sql = "SELECT cc.userid, cc.course AS id, cc.timecompleted, cc.rpl
                  FROM {course_completions} cc
                  JOIN {course} c ON c.id = cc.course AND " . catalogue::course_condition() . "
                 WHERE cc.userid $in AND cc.timecompleted >= $since
              ORDER BY cc.userid, cc.course";
        $left = [];
        foreach ($DB->get_recordset_sql($sql, $params) as $pass) {
            $programs = $programids[$pass->id] ?? [];
            $isaccounted = self::is_reached($pass, array_intersect_key($own[$pass->userid] ?? [], $programs));
            if (!$programs || $isaccounted || !course_results::is_pass((string) $pass->rpl)) {
                continue;
            }
            $issuperseded = self::is_reached($pass, array_intersect_key($brought[$pass->userid] ?? [], $programs));
            $pass->kind = $issuperseded ? 'superseded' : 'part';
            if ($issuperseded) {
                yield $pass;
            } else {
                $left[$pass->userid][$pass->id] = $pass;
            }
        }
        $paths = $left ? self::load_primary_paths() : [];
        foreach ($left as $passes) {
            yield from self::join($passes, $programids, $paths);
        }
    }

    /**
     * Makes one pass of a user's passes that complete a certification together.
     *
     * @param \stdClass[] $passes by course id
     * @param array $programids the programs that have each course, as keys
     * @param course_sets[] $paths by program id, the newest first
     */
    private static function join(array $passes, array $programids, array $paths): iterable {
        $userid = reset($passes)->userid;
        $entered = array_replace(...array_intersect_key($programids, $passes));
        foreach (array_intersect_key($paths, $entered) as $programid => $path) {
            $whole = $path->find_basis(array_map(function (\stdClass $pass) {
                return new basis(basis::ATTEMPT, $pass->timecompleted);
            }, $passes));
            if ($whole && $whole->time) {
                $passes = array_diff_key($passes, array_flip($path->list_courses()));
                yield (object) ['userid' => $userid, 'id' => $programid, 'timecompleted' => $whole->time, 'kind' => 'unassigned'];
            }
        }
        yield from $passes;
    }

    /**
     * Returns the path to each certification's first completion, by program id, the newest first.
     */
    private static function load_primary_paths(): array {
        global $DB;
        $paths = course_sets::load_all();
        return array_filter(array_map(function ($certifid) use ($paths) {
            return $paths[$certifid][course_sets::PRIMARY_PATH] ?? null;
        }, $DB->get_records_select_menu('prog', 'certifid > 0', [], 'id DESC', 'id, certifid')));
    }

    /**
     * Returns whether any of these times is on the day of a pass, or later.
     */
    private static function is_reached(\stdClass $pass, array $times): bool {
        $last = max(array_merge([0], $times));
        return $last >= $pass->timecompleted || ($last && clock::day($last) === clock::day($pass->timecompleted));
    }

    /**
     * Returns the times of the users' own last completions, and of the bridge's, by user id and program id.
     */
    private static function load_last_completions(array $userids): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($userids);
        $sql = "SELECT c.userid, p.id, CASE WHEN d.id IS NULL THEN 0 ELSE 1 END AS isbrought, MAX(c.timecompleted) AS timecompleted
                  FROM (SELECT userid, certifid, timecompleted FROM {certif_completion} WHERE userid $in
                         UNION ALL
                        SELECT userid, certifid, timecompleted FROM {certif_completion_history} WHERE userid $in) c
                  JOIN {prog} p ON p.certifid = c.certifid
             LEFT JOIN {local_esrbridge_day} d ON d.userid = c.userid AND d.certifid = c.certifid
                       AND d.timecompleted = c.timecompleted AND d.origin = 'bridge'
              GROUP BY c.userid, p.id, CASE WHEN d.id IS NULL THEN 0 ELSE 1 END
                 UNION ALL
                SELECT pc.userid, p.id, 0, pc.timecompleted
                  FROM {prog_completion} pc
                  JOIN {prog} p ON p.id = pc.programid AND p.certifid IS NULL
                 WHERE pc.userid $in AND pc.coursesetid = 0";
        $times = [[], []];
        foreach ($DB->get_recordset_sql($sql, array_merge($params, $params, $params)) as $row) {
            $times[$row->isbrought][$row->userid][$row->id] = (int) $row->timecompleted;
        }
        return $times;
    }
}
