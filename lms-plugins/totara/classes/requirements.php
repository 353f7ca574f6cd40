<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Lists the rows of Totara's certification completion report, by user, with how each came to be assigned.
 */
final class requirements {
    private const USERS_PER_PAGE = 1000;

    /** The last day of the year 9999. The bridge cannot read a later date. */
    private const MAX_TIME = 253402214400;

    /** Totara writes its completion log in English, whatever the site's language. */
    private const END_ENTRIES = ['All program user assignments deleted', 'Assignment exception dismissed without assigning user'];

    /**
     * Returns a page of users.
     *
     * @param array $input cursor (the last user's id), and since (the time from which to report ends, or empty)
     * @return array records as JSON (see the GraphQL schema), cursor and more
     */
    public static function list_page(array $input): array {
        raise_memory_limit(MEMORY_EXTRA);
        $since = (int) ($input['since'] ?? 0) ?: self::MAX_TIME;
        $cursor = (int) ($input['cursor'] ?? 0);
        $columns = 'id, idnumber, firstname, lastname, suspended, deleted, timemodified';
        $users = people::select('id > ? AND (deleted = 0 OR timemodified >= ?)', [$cursor, $since], $columns, self::USERS_PER_PAGE);
        $records = $users ? self::describe_users($users, $since) : [];
        return [
            'records' => json_encode($records, JSON_INVALID_UTF8_SUBSTITUTE),
            'cursor' => (string) ($users ? end($users)->id : $cursor),
            'more' => count($users) === self::USERS_PER_PAGE,
        ];
    }

    private static function describe_users(array $users, int $since): array {
        $assignments = self::load_assignments(array_keys($users));
        $ends = self::load_ends(array_keys($users), $since);
        $work = unmappable_work::load(array_keys($users));
        $seeing = array_flip(shown_training::find_users(array_keys($users)));
        $blocked = shown_training::list_blocked(array_keys($users), array_keys($seeing));
        $unlinked = unlinked_passes::count($users, $work);
        $records = [];
        foreach ($users as $user) {
            $records[] = [
                'id' => (int) $user->id,
                'key' => $user->personkey,
                'name' => "$user->firstname $user->lastname",
                'is_suspended' => (bool) $user->suspended,
                'assignments' => $user->deleted ? [] : $assignments[$user->id] ?? [],
                'ended_on' => (object) ($ends[$user->id] ?? []),
                'deleted_on' => $user->deleted ? self::to_day($user->timemodified) : null,
                'unmappable' => $user->deleted ? [] : $work[$user->id] ?? [],
                'sees_training' => !$user->deleted && isset($seeing[$user->id]),
                'blocked' => $user->deleted || $user->suspended ? [] : $blocked[$user->id] ?? [],
                'unlinked_passes' => $user->deleted ? 0 : $unlinked[$user->id] ?? 0,
            ];
        }
        return $records;
    }

    /**
     * Returns each user's records. One statement reads them, so that cron cannot come between a record and its source.
     */
    private static function load_assignments(array $userids): array {
        global $DB;
        $isown = own_assignments::prepare_condition();
        $programs = $DB->get_records_select('prog', 'certifid > 0', [], '', 'id, fullname');
        $titles = array_map([certifications::class, 'to_plain_text'], array_column($programs, 'fullname', 'id'));
        $first = 'SELECT MIN(ua.timeassigned) FROM {prog_user_assignment} ua WHERE ua.programid = p.id AND ua.userid = c.userid';
        $isactive = 'ua.exceptionstatus <> ' . PROGRAM_EXCEPTION_DISMISSED;
        [$in, $params] = $DB->get_in_or_equal($userids);
        $sql = "SELECT c.userid, p.id, p.idnumber, c.certifpath, c.renewalstatus, c.timecompleted, c.timeexpires,
                       (SELECT pc.timedue FROM {prog_completion} pc
                         WHERE pc.programid = p.id AND pc.userid = c.userid AND pc.coursesetid = 0) AS timedue,
                       ($first) AS timeassigned,
                       ($first AND $isactive) AS timeactive,
                       ($first AND $isactive AND NOT EXISTS (
                           SELECT 1 FROM {local_esrbridge_assignment} made JOIN {prog_assignment} a ON a.id = made.assignmentid
                            WHERE made.userid = ua.userid AND made.assignmentid = ua.assignmentid AND $isown)) AS timerequired
                  FROM {certif_completion} c
                  JOIN {prog} p ON p.certifid = c.certifid
                 WHERE c.userid $in AND " . tenant::program_condition('p.id') . '
              ORDER BY c.userid, p.id';
        $assignments = [];
        foreach ($DB->get_recordset_sql($sql, $params) as $row) {
            $assignments[$row->userid][] = self::describe_record($row, $titles[$row->id] ?? '');
        }
        return $assignments;
    }

    private static function describe_record(\stdClass $row, string $title): array {
        $isexpired = $row->renewalstatus == days::RENEWAL_EXPIRED;
        $uncertified = $isexpired ? 'expired' : 'assigned';
        return [
            'id' => (int) $row->id,
            'certification' => trim((string) $row->idnumber),
            'title' => $title,
            'assigned_on' => self::to_day($row->timerequired ?? $row->timeassigned),
            'due_on' => self::to_day($row->timedue),
            'status' => $row->certifpath == CERTIFPATH_RECERT ? 'certified' : $uncertified,
            'completed_on' => self::to_day($row->timecompleted),
            // Expiry clears a record's dates, and leaves the due date.
            'expires_on' => self::to_day($isexpired ? $row->timedue : $row->timeexpires),
            'is_bridge_made' => $row->timeactive !== null && $row->timerequired === null,
            'is_dismissed' => $row->timeactive === null,
        ];
    }

    /**
     * Returns the day of the first unassignment or dismissal since a time, by user id and program id.
     */
    private static function load_ends(array $userids, int $since): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($userids);
        $entry = $DB->sql_like('description', '?');
        $sql = "SELECT userid, programid, MIN(timemodified) AS timeended
                  FROM {prog_completion_log}
                 WHERE userid $in AND timemodified >= ? AND ($entry OR $entry)
              GROUP BY userid, programid";
        $ends = [];
        foreach ($DB->get_recordset_sql($sql, array_merge($params, [$since], self::END_ENTRIES)) as $row) {
            $ends[$row->userid][$row->programid] = self::to_day($row->timeended);
        }
        return $ends;
    }

    /**
     * Returns a time as a day that the bridge can read, or null if it is not set.
     */
    public static function to_day(?int $time): ?string {
        return clock::day(min((int) $time, self::MAX_TIME)) ?: null;
    }
}
