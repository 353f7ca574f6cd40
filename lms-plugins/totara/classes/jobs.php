<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

use totara_job\job_assignment;

/**
 * Lists, adopts and restores job assignments that the bridge did not create.
 */
final class jobs {

    const MAX_IDNUMBER_LENGTH = 100;

    /** The columns that the bridge's drivers can change. */
    const SNAPSHOT_COLUMNS = [
        'userid', 'idnumber', 'fullname', 'startdate', 'enddate', 'organisationid', 'positionid', 'managerjaid', 'totarasync',
        'synctimemodified',
    ];

    const REFERENCED_TABLES = ['organisationid' => 'org', 'positionid' => 'pos', 'managerjaid' => 'job_assignment'];

    /**
     * Returns users' job assignments, each user's first one first.
     *
     * @param array $input idnumbers: the users' keys
     */
    public static function list_jobs(array $input): array {
        global $DB;
        $users = array_column(people::by_key(operations::keys($input)), null, 'id');
        if (!$users) {
            return ['items' => []];
        }
        [$in, $params] = $DB->get_in_or_equal(array_keys($users));
        $jobs = $DB->get_records_sql("SELECT j.*, o.idnumber AS organisation, p.idnumber AS posidnumber,
                                             m.idnumber AS managerjob, m.userid AS managerid,
                                             (SELECT COUNT(*) FROM {job_assignment} t JOIN {user} u ON u.id = t.userid
                                               WHERE t.managerjaid = j.id AND u.suspended = 0 AND u.deleted = 0) AS teamsize
                                        FROM {job_assignment} j
                                   LEFT JOIN {org} o ON o.id = j.organisationid
                                   LEFT JOIN {pos} p ON p.id = j.positionid
                                   LEFT JOIN {job_assignment} m ON m.id = j.managerjaid
                                       WHERE j.userid $in ORDER BY j.userid, j.sortorder", $params);
        $managers = people::by_id(array_column($jobs, 'managerid'));
        $items = [];
        foreach ($jobs as $job) {
            $manager = $managers[$job->managerid] ?? null;
            $items[] = [
                'id' => (string) $job->id,
                'user' => $users[$job->userid]->personkey,
                'idnumber' => (string) $job->idnumber,
                'name' => (string) $job->fullname,
                'start' => clock::day((int) $job->startdate),
                'end' => clock::day((int) $job->enddate),
                'organisation' => (string) $job->organisation,
                'position' => (string) $job->posidnumber,
                'manager' => $manager ? $manager->personkey : '',
                'manager_job' => $manager ? $job->managerjob : '',
                'team_size' => (int) $job->teamsize,
                'snapshot' => json_encode(array_intersect_key((array) $job, array_flip(self::SNAPSHOT_COLUMNS))),
            ];
        }
        return ['items' => $items];
    }

    /**
     * Sets the ID numbers of job assignments, and whether HR Import may update them.
     *
     * @param array $input rows: [{id, idnumber, hr_import}]
     * @return array outcomes: updated or refused
     */
    public static function adopt(array $input): array {
        return self::process_rows($input, ['id', 'idnumber', 'hr_import'], function(array $row): string {
            $job = self::find($row['id']);
            if (!$job) {
                return 'not-found';
            }
            return self::save($job, ['idnumber' => $row['idnumber'], 'totarasync' => (int) $row['hr_import']]);
        });
    }

    /**
     * Writes snapshots back, creating a job assignment again if it was deleted. References to deleted rows are cleared.
     *
     * @param array $input rows: [{id, snapshot}]
     * @return array outcomes: updated or refused
     */
    public static function restore(array $input): array {
        return self::process_rows($input, ['id', 'snapshot'], function(array $row): string {
            global $DB;
            $values = array_intersect_key((array) json_decode($row['snapshot'], true), array_flip(self::SNAPSHOT_COLUMNS));
            if (count($values) !== count(self::SNAPSHOT_COLUMNS) || array_filter($values, 'is_array')) {
                return 'value-invalid';
            }
            if (!people::by_id([$values['userid']])) {
                return 'unknown-account';
            }
            foreach (self::REFERENCED_TABLES as $column => $table) {
                $values[$column] = $DB->record_exists($table, ['id' => (int) $values[$column]]) ? $values[$column] : null;
            }
            $job = self::find($row['id']);
            if (!$job || $job->userid != $values['userid']) {
                $job = job_assignment::get_with_idnumber($values['userid'], (string) $values['idnumber'], false);
            }
            return self::save($job, $values);
        });
    }

    private static function process_rows(array $input, array $columns, callable $process): array {
        $outcomes = [];
        foreach (operations::rows($input, $columns) as $row) {
            $code = $process($row);
            $outcomes[] = operations::outcome($code ? 'refused' : 'updated', $code);
        }
        return ['outcomes' => $outcomes];
    }

    private static function find(string $id): ?job_assignment {
        $job = operations::is_id($id) ? job_assignment::get_with_id($id, false) : null;
        return $job && people::by_id([$job->userid]) ? $job : null;
    }

    /**
     * Updates a job assignment, or creates it. Returns an error code, which is empty on success.
     */
    private static function save(?job_assignment $job, array $values): string {
        $idnumber = (string) $values['idnumber'];
        if ($idnumber === '' || \core_text::strlen($idnumber) > self::MAX_IDNUMBER_LENGTH) {
            return 'idnumber-invalid';
        }
        $namesake = $job ? job_assignment::get_with_idnumber($job->userid, $idnumber, false) : null;
        if ($namesake && $namesake->id != $job->id) {
            return 'job-taken';
        }
        try {
            if ($job) {
                $job->update(array_diff_key($values, ['userid' => 0]));
            } else {
                job_assignment::create($values);
            }
        } catch (\dml_exception $error) {
            throw $error;
        } catch (\Exception $error) { // For example a management loop, or a second job where only one is allowed.
            return 'job-refused';
        }
        return '';
    }
}
