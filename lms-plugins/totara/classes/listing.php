<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Lists accounts and training in pages, for the bridge's reconciliation. The cursor is the last user's id.
 */
final class listing {

    /** A page of training ends with the batch of users that takes it past this size. */
    const RECORDS_PER_PAGE = 4000;

    /**
     * Returns a page of accounts.
     *
     * @param array $input cursor, and a prefix of ID numbers or a list of idnumbers
     */
    public static function list_accounts(array $input): array {
        $users = self::select_users($input, (int) ($input['cursor'] ?? 0), accounts::COLUMNS, accounts::MAX_ACCOUNTS);
        return [
            'items' => accounts::describe($users),
            'cursor' => $users ? (string) end($users)->id : '',
            'more' => count($users) === accounts::MAX_ACCOUNTS,
        ];
    }

    /**
     * Compares a page of users and returns their training, so that even the latest removal has its marker.
     *
     * @param array $input as for list_accounts
     * @return array records as JSON (see the GraphQL schema), cursor and more
     */
    public static function list_training(array $input): array {
        return operations::run_locked(function() use ($input) {
            $deadline = microtime(true) + comparison::SECONDS_PER_CALL;
            $lastuserid = (int) ($input['cursor'] ?? 0);
            $records = [];
            do {
                $users = self::select_users($input, $lastuserid, 'id, idnumber', comparison::USERS_PER_BATCH);
                if ($users) {
                    $records = array_merge($records, self::list_completions($users), evidence::list_records($users));
                    $lastuserid = (int) end($users)->id;
                }
                $more = count($users) === comparison::USERS_PER_BATCH;
            } while ($more && count($records) < self::RECORDS_PER_PAGE && microtime(true) < $deadline);
            return ['records' => json_encode($records), 'cursor' => (string) $lastuserid, 'more' => $more];
        });
    }

    private static function list_completions(array $users): array {
        global $DB;
        $idnumbers = $DB->get_records_select_menu('prog', "certifid > 0 AND idnumber <> ''", [], '', 'certifid, idnumber');
        $records = [];
        foreach (comparison::run(array_keys($users)) as $userid => $certifications) {
            foreach (array_intersect_key($certifications, $idnumbers) as $certifid => $days) {
                foreach ($days as $day => $row) {
                    if ($row->state === days::WITHDRAWN) {
                        continue;
                    }
                    $isremoved = $row->state === days::REMOVED;
                    $records[] = [
                        $users[$userid]->idnumber, 'certification', $idnumbers[$certifid], $day,
                        $isremoved ? '' : clock::day($row->timeexpires), (string) $row->origin, $isremoved,
                        clock::day($row->timereplaced),
                    ];
                }
            }
        }
        return $records;
    }

    private static function select_users(array $input, int $afteruserid, string $columns, int $limit): array {
        global $DB;
        $where = "id > ? AND deleted = 0 AND idnumber <> '' AND " . $DB->sql_like('idnumber', '?');
        $params = [$afteruserid, $DB->sql_like_escape((string) ($input['prefix'] ?? '')) . '%'];
        $idnumbers = $input['idnumbers'] ?? [];
        if (!is_array($idnumbers) || count($idnumbers) > operations::MAX_ROWS) {
            throw new \moodle_exception('inputinvalid', 'local_esrbridge', '', 'idnumbers');
        }
        if ($idnumbers) {
            [$in, $inparams] = $DB->get_in_or_equal(array_map('strval', array_values($idnumbers)));
            $where .= " AND idnumber $in";
            $params = array_merge($params, $inparams);
        }
        return $DB->get_records_select('user', $where, $params, 'id', $columns, 0, $limit);
    }
}
