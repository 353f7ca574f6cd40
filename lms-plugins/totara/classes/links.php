<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Links the bridge's keys to users, so that an account can keep the ID number that it has.
 *
 * The table would allow several keys for one user. Only link() and people::add_keys() assume one.
 */
final class links {

    const TABLE = 'local_esrbridge_link';

    const MAX_KEY_LENGTH = 100;

    const MAX_IDNUMBER_LENGTH = 255;

    /**
     * Stores links, each replacing the key's earlier one.
     *
     * @param array $input rows: [{user (the key), id}]
     * @return array outcomes: linked or refused
     */
    public static function link(array $input): array {
        $rows = operations::rows($input, ['user', 'id']);
        return operations::run_locked(function() use ($rows) {
            $users = people::by_id(array_column($rows, 'id'));
            $foreignkeys = self::find_foreign_keys(array_column($rows, 'user'));
            $outcomes = [];
            foreach ($rows as $row) {
                $code = self::check_user($users[$row['id']] ?? null) ?: self::store($row['user'], $row['id'], $foreignkeys);
                $outcomes[] = operations::outcome($code ? 'refused' : 'linked', $code);
            }
            self::compare_earlier_holders(array_column($rows, 'user'));
            return ['outcomes' => $outcomes];
        });
    }

    /**
     * Removes links. A key that was only ever the user's ID number can be retracted too, once that has been changed.
     *
     * @param array $input rows as for link, and retract: whether the feed reports the users' completions as removed
     * @return array outcomes: unlinked, absent or refused
     */
    public static function unlink(array $input): array {
        $rows = operations::rows($input, ['user', 'id']);
        $retracts = !empty($input['retract']);
        return operations::run_locked(function() use ($rows, $retracts) {
            $outcomes = [];
            foreach ($rows as $row) {
                $user = current(people::by_id([$row['id']]));
                $outcomes[] = $user ? self::remove($row['user'], $user, $retracts) : operations::outcome('absent');
            }
            return ['outcomes' => $outcomes];
        });
    }

    /**
     * Sets users' own ID numbers, and whether HR Import may update them.
     *
     * @param array $input rows: [{id, idnumber, hr_import, offer (see import_offers)}]
     * @return array outcomes: updated or refused
     */
    public static function set_idnumbers(array $input): array {
        global $CFG;
        require_once($CFG->dirroot . '/user/lib.php');
        $rows = operations::rows($input, ['id', 'idnumber', 'hr_import', 'offer']);
        return operations::run_locked(function() use ($rows) {
            $users = people::by_id(array_column($rows, 'id'));
            $outcomes = [];
            $offered = [];
            foreach ($rows as $row) {
                $user = $users[$row['id']] ?? null;
                $code = self::check_user($user) ?: self::set_idnumber($user, $row['idnumber'], (bool) $row['hr_import']);
                $outcomes[] = operations::outcome($code ? 'refused' : 'updated', $code);
                if (!$code && $row['offer']) {
                    $offered[] = $user;
                }
            }
            import_offers::offer($offered);
            return ['outcomes' => $outcomes];
        });
    }

    /**
     * Links the users who are known by their ID number alone, so that editing it cuts nobody off.
     *
     * @param \stdClass[] $users with the bridge's keys, by id. A key that two users share links neither
     */
    public static function link_by_idnumber(array $users): void {
        global $DB;
        $linked = $DB->get_records_list(self::TABLE, 'userid', array_keys($users), '', 'userid');
        $keys = array_column(array_diff_key($users, $linked, array_flip(people::built_in_ids())), 'personkey');
        if (!$keys) {
            return;
        }
        operations::run_locked(function() use ($keys) {
            $foreignkeys = self::find_foreign_keys($keys);
            foreach (people::by_key($keys) as $user) {
                self::store($user->personkey, $user->id, $foreignkeys);
            }
        });
    }

    private static function check_user(?\stdClass $user): string {
        if (!$user) {
            return 'unknown-account';
        }
        return in_array($user->id, people::built_in_ids()) ? 'protected-account' : '';
    }

    private static function store(string $key, int $userid, array $foreignkeys): string {
        global $DB;
        if ($key === '' || \core_text::strlen($key) > self::MAX_KEY_LENGTH) {
            return 'idnumber-invalid';
        }
        $linkedkey = $DB->get_field(self::TABLE, 'personkey', ['userid' => $userid]);
        if ($linkedkey === $key) {
            return '';
        }
        if ($linkedkey !== false || in_array($key, $foreignkeys, true)) {
            return 'belongs-to-another';
        }
        $link = ['personkey' => $key, 'userid' => $userid, 'timecreated' => time()];
        if ($id = $DB->get_field(self::TABLE, 'id', ['personkey' => $key])) {
            $DB->update_record(self::TABLE, ['id' => $id] + $link);
        } else {
            $DB->insert_record(self::TABLE, $link);
        }
        return '';
    }

    /**
     * Returns the keys of users outside the service account's tenant, which a link would take from them.
     */
    private static function find_foreign_keys(array $keys): array {
        global $DB;
        if (!$keys) {
            return [];
        }
        [$haskey, $params] = people::key_condition($keys);
        return $DB->get_fieldset_sql("SELECT COALESCE(l.personkey, u.idnumber)
                                        FROM {user} u LEFT JOIN {local_esrbridge_link} l ON l.userid = u.id
                                       WHERE u.deleted = 0 AND $haskey AND NOT (" . tenant::user_condition('u.id') . ')', $params);
    }

    /**
     * Compares the users who have lost one of the keys, so that their "gone" rows precede the new users' rows.
     */
    private static function compare_earlier_holders(array $keys): void {
        global $DB;
        if (!$keys) {
            return;
        }
        [$in, $params] = $DB->get_in_or_equal($keys);
        $userids = $DB->get_fieldset_sql("SELECT DISTINCT s.userid
                                            FROM {local_esrbridge_standing} s
                                            JOIN {local_esrbridge_link} l ON l.personkey = s.useridnumber AND l.userid <> s.userid
                                           WHERE l.personkey $in AND s.status NOT IN ('gone', 'removed')", $params);
        foreach (array_chunk($userids, comparison::USERS_PER_BATCH) as $batch) {
            comparison::run($batch);
        }
    }

    private static function remove(string $key, \stdClass $user, bool $retracts): array {
        global $DB;
        if ($retracts && $key === $user->personkey && $key === $user->idnumber) {
            return operations::outcome('refused', 'idnumber-is-key');
        }
        $transaction = $DB->start_delegated_transaction();
        $DB->delete_records(self::TABLE, ['userid' => $user->id, 'personkey' => $key]);
        $days = comparison::run([$user->id])[$user->id] ?? [];
        if ($retracts) {
            statuses::retract($user->id, $key, $days);
        }
        $transaction->allow_commit();
        return operations::outcome('unlinked');
    }

    private static function set_idnumber(\stdClass $user, string $idnumber, bool $isimported): string {
        global $DB;
        if (\core_text::strlen($idnumber) > self::MAX_IDNUMBER_LENGTH) {
            return 'idnumber-invalid';
        }
        $ischanged = $idnumber !== $user->idnumber;
        if ($ischanged && $idnumber !== ''
                && $DB->record_exists_select('user', 'idnumber = ? AND id <> ? AND deleted = 0', [$idnumber, $user->id])) {
            return 'idnumber-taken';
        }
        if ($ischanged || $isimported !== (bool) $user->totarasync) {
            [$user->idnumber, $user->totarasync] = [$idnumber, (int) $isimported];
            user_update_user(['id' => $user->id, 'idnumber' => $idnumber, 'totarasync' => $user->totarasync], false);
        }
        return '';
    }
}
