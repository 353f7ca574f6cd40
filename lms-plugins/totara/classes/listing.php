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
     * @param array $input cursor, a prefix of keys or a list of keys (idnumbers), and whether to link the accounts
     */
    public static function list_accounts(array $input): array {
        $page = self::select_users($input, (int) ($input['cursor'] ?? 0), accounts::COLUMNS, accounts::MAX_ACCOUNTS);
        $users = self::filter_by_key($page, $input);
        if (!empty($input['link']) && !empty($input['prefix'])) {
            links::link_by_idnumber($users);
        }
        return self::describe_page($page, $users);
    }

    /**
     * Returns a page of all accounts except the built-in ones.
     *
     * @param array $input cursor
     */
    public static function list_site_accounts(array $input): array {
        $page = people::select('id > ? AND deleted = 0', [(int) ($input['cursor'] ?? 0)], accounts::COLUMNS, accounts::MAX_ACCOUNTS);
        return self::describe_page($page, array_diff_key($page, array_flip(people::built_in_ids())));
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
                $page = self::select_users($input, $lastuserid, 'id, idnumber', comparison::USERS_PER_BATCH);
                if ($users = self::filter_by_key($page, $input)) {
                    $records = array_merge($records, self::list_completions($users), evidence::list_records($users));
                }
                $lastuserid = $page ? (int) end($page)->id : $lastuserid;
                $more = count($page) === comparison::USERS_PER_BATCH;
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
                        $users[$userid]->personkey, 'certification', $idnumbers[$certifid], $day,
                        $isremoved ? '' : clock::day($row->timeexpires), (string) $row->origin, $isremoved,
                        clock::day($row->timereplaced),
                    ];
                }
            }
        }
        foreach (purges::load_times(array_keys($users)) as $userid => $times) {
            foreach (array_intersect_key($idnumbers, $times) as $idnumber) {
                $records[] = [$users[$userid]->personkey, 'certification', $idnumber, '', '', '', true, ''];
            }
        }
        return $records;
    }

    private static function describe_page(array $page, array $users): array {
        return [
            'items' => accounts::describe($users),
            'cursor' => $page ? (string) end($page)->id : '',
            'more' => count($page) === accounts::MAX_ACCOUNTS,
        ];
    }

    /**
     * Returns the next users whose link or ID number fits the input. Only filter_by_key() knows which of the two counts.
     */
    private static function select_users(array $input, int $afteruserid, string $columns, int $limit): array {
        $keys = operations::keys($input);
        [$where, $params] = $keys ? people::key_condition($keys) : people::prefix_condition((string) ($input['prefix'] ?? ''));
        return people::select("$where AND deleted = 0 AND id > ?", array_merge($params, [$afteruserid]), $columns, $limit);
    }

    private static function filter_by_key(array $users, array $input): array {
        $keys = operations::keys($input);
        $prefix = (string) ($input['prefix'] ?? '');
        return array_filter($users, function($user) use ($keys, $prefix) {
            $hasprefix = $user->personkey !== '' && strncmp($user->personkey, $prefix, strlen($prefix)) === 0;
            return $hasprefix && (!$keys || in_array($user->personkey, $keys, true));
        });
    }
}
