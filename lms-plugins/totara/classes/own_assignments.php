<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Lists the assignments that the bridge made, and removes those that a trust has approved.
 *
 * One that an administrator has given a due date, or has removed and made again, is the administrator's.
 */
final class own_assignments {
    private const ROWS_PER_PAGE = 5000;

    /** A learner who has not opened a certification's courses for this long has given up. */
    private const IN_USE_SECONDS = 60 * DAYSECS;

    /** The time limit of a request, within which an import made its assignments. */
    private const IMPORT_SECONDS = 300;

    /**
     * Returns a page of assignments.
     *
     * @param array $input cursor, and the prefix of users' keys
     * @return array records as JSON (see the GraphQL schema), cursor and more
     */
    public static function list_page(array $input): array {
        self::load_libraries();
        self::infer_unrecorded();
        $prefix = (string) ($input['prefix'] ?? '');
        [$hasprefix, $params] = people::prefix_condition($prefix);
        $params[] = (int) ($input['cursor'] ?? 0);
        $page = self::select("$hasprefix AND made.id > ?", $params);
        $users = people::by_id(array_column($page, 'userid'));
        $records = [];
        foreach ($page as $made) {
            $key = $users[$made->userid]->personkey ?? '';
            if ($key !== '' && strncmp($key, $prefix, strlen($prefix)) === 0) {
                $isinferred = $made->noticedms == assignments::INFERRED;
                $id = (string) $made->assignmentid;
                $records[] = [$key, $made->certification, $id, self::name_effect($made), $isinferred, self::is_in_use($made)];
            }
        }
        return [
            'records' => json_encode($records),
            'cursor' => $page ? (string) end($page)->id : '',
            'more' => count($page) === self::ROWS_PER_PAGE,
        ];
    }

    /**
     * Removes assignments, each only if it is still as it was listed.
     *
     * @param array $input rows: [{user, certification, id, effect}]
     * @return array outcomes: withdrawn, absent (the bridge has no such assignment) or refused
     */
    public static function remove(array $input): array {
        self::load_libraries();
        $rows = operations::rows($input, ['user', 'certification', 'id', 'effect']);
        return operations::run_locked(function () use ($rows) {
            $users = people::by_key(array_column($rows, 'user'));
            // Compare first, because moving a record to the history hides that a person has just edited it.
            foreach (array_chunk(array_column($users, 'id'), comparison::USERS_PER_BATCH) as $userids) {
                comparison::run($userids);
            }
            $outcomes = [];
            foreach ($rows as $row) {
                $outcomes[] = self::remove_row($row, $users[$row['user']] ?? null);
            }
            return ['outcomes' => $outcomes];
        });
    }

    /**
     * Completes the plugin's table, and returns condition().
     */
    public static function prepare_condition(): string {
        self::load_libraries();
        self::infer_unrecorded();
        return self::condition();
    }

    /**
     * Returns SQL that is true if the assignment a, of the plugin's row made, is still the bridge's.
     */
    public static function condition(): string {
        // MySQL can give a deleted assignment's id to another, so the CASE checks whose it is.
        $type = 'CASE WHEN a.programid = made.programid AND a.assignmenttypeid = made.userid THEN a.assignmenttype END';
        return "COALESCE(a.completiontime, 0) <= 0 AND a.completionevent = 0 AND $type = " . ASSIGNTYPE_INDIVIDUAL;
    }

    private static function remove_row(array $row, ?\stdClass $user): array {
        if (!$user) {
            return operations::outcome('refused', 'unknown-account');
        }
        $id = operations::is_id($row['id']) ? $row['id'] : 0;
        $made = current(self::select('made.userid = ? AND made.assignmentid = ?', [$user->id, $id]));
        if (!$made) {
            return operations::outcome('absent');
        }
        $isaslisted = trim($made->certification) === $row['certification'] && self::name_effect($made) === $row['effect'];
        if (!$isaslisted || self::is_in_use($made)) {
            return operations::outcome('refused', 'assignment-changed');
        }
        try {
            unassignment::run($made);
        } catch (\Throwable $error) {
            return operations::outcome('refused', 'not-kept');
        }
        return operations::outcome('withdrawn');
    }

    /**
     * Returns the rows of the plugin's table that are still the bridge's, and meet a condition on made and u.
     */
    private static function select(string $where, array $params): array {
        global $DB;
        $blocking = PROGRAM_EXCEPTION_RAISED . ', ' . PROGRAM_EXCEPTION_DISMISSED;
        $sql = "SELECT made.*, p.idnumber AS certification, u.suspended, c.status, c.timemodified,
                       (SELECT MIN(CASE WHEN ua.exceptionstatus IN ($blocking) THEN 1 ELSE 0 END)
                          FROM {prog_user_assignment} ua
                          JOIN {prog_assignment} other ON other.id = ua.assignmentid
                         WHERE ua.programid = p.id AND ua.userid = u.id AND other.id <> a.id) AS othersblocked
                  FROM {local_esrbridge_assignment} made
                  JOIN {prog_assignment} a ON a.id = made.assignmentid
                  JOIN {prog} p ON p.id = made.programid
                  JOIN {user} u ON u.id = made.userid AND u.deleted = 0
             LEFT JOIN {certif_completion} c ON c.certifid = p.certifid AND c.userid = u.id
                 WHERE $where AND p.idnumber <> '' AND " . self::condition() . '
              ORDER BY made.id';
        return $DB->get_records_sql($sql, $params, 0, self::ROWS_PER_PAGE);
    }

    private static function name_effect(\stdClass $made): string {
        if ($made->othersblocked === null) {
            return 'ends';
        }
        return $made->othersblocked ? 'blocked' : 'stays';
    }

    /**
     * Returns whether the removal would shut a learner out of a renewal that they are working on.
     */
    private static function is_in_use(\stdClass $made): bool {
        global $DB;
        if ($made->status != CERTIFSTATUS_INPROGRESS || $made->suspended || self::name_effect($made) === 'stays') {
            return false;
        }
        $since = time() - self::IN_USE_SECONDS;
        $sql = "SELECT 1
                  FROM {user_lastaccess} visit
                  JOIN {prog_courseset_course} c ON c.courseid = visit.courseid
                  JOIN {prog_courseset} s ON s.id = c.coursesetid
                 WHERE visit.userid = ? AND s.programid = ? AND visit.timeaccess > ?";
        return $made->timemodified > $since || $DB->record_exists_sql($sql, [$made->userid, $made->programid, $since]);
    }

    /**
     * Finds the assignments of plugins 1 and 2, which kept no table, once for each service account.
     *
     * Two of Totara's logs must agree: this account made the assignment, while it imported that user's completion.
     * The first alone is not enough, because an import also carries out an administrator's deferred assignments.
     */
    private static function infer_unrecorded(): void {
        global $DB, $USER;
        $setting = "assignmentsinferred$USER->id";
        if (get_config('local_esrbridge', $setting)) {
            return;
        }
        $entry = $DB->sql_concat("'User assignment created for program assignment '", $DB->sql_cast_2char('a.id'));
        $sql = "INSERT INTO {local_esrbridge_assignment} (userid, programid, assignmentid, noticedms)
                SELECT ua.userid, ua.programid, MAX(a.id), " . assignments::INFERRED . "
                  FROM {prog_assignment} a
                  JOIN {prog_user_assignment} ua ON ua.assignmentid = a.id
                  JOIN {user} u ON u.id = ua.userid
                  JOIN {prog_completion_log} l ON l.userid = ua.userid AND l.programid = ua.programid
                  JOIN {totara_compl_import_cert} i ON i.username = u.username AND i.certificationid = ua.programid
             LEFT JOIN {local_esrbridge_assignment} made ON made.userid = ua.userid AND made.programid = ua.programid
                 WHERE made.id IS NULL AND a.assignmenttype = ? AND l.changeuserid = ? AND i.importuserid = ?
                       AND l.timemodified - i.timecreated BETWEEN 0 AND ?
                       AND " . $DB->sql_compare_text('l.description', 255) . " = $entry
              GROUP BY ua.userid, ua.programid";
        operations::run_locked(function () use ($DB, $USER, $sql, $setting) {
            $DB->execute($sql, [ASSIGNTYPE_INDIVIDUAL, $USER->id, $USER->id, self::IMPORT_SECONDS]);
            set_config($setting, 1, 'local_esrbridge');
        });
    }

    private static function load_libraries(): void {
        global $CFG;
        require_once($CFG->dirroot . '/totara/certification/lib.php');
        require_once($CFG->dirroot . '/totara/program/lib.php');
    }
}
