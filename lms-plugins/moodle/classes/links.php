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
 * Links the bridge's keys to user ids, so that training is attributed rightly whatever happens to an ID number.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class links {
    /** @var string The table of links. */
    public const TABLE = 'local_esrbridge_link';

    /** @var int The length of the column. */
    private const MAX_KEY_LENGTH = 100;

    /**
     * Stores links, each replacing the key's earlier one.
     *
     * @param array $rows user (the key) and id
     * @return array outcomes: linked or refused
     */
    public static function link(array $rows): array {
        global $DB;
        $users = people::by_id(array_column($rows, 'id'));
        $outcomes = $earlierholders = [];
        foreach ($rows as ['user' => $key, 'id' => $userid]) {
            $linkedkey = $DB->get_field(self::TABLE, 'personkey', ['userid' => $userid]);
            $code = self::check_user($users[$userid] ?? null) ?: self::check_key($key);
            $code = $code ?: (in_array($linkedkey, [false, $key], true) ? '' : 'belongs-to-another');
            if (!$code && $linkedkey === false) {
                $earlierholders[] = self::store($key, $userid);
            }
            $outcomes[] = $code ? writes::refuse($code) : writes::outcome('linked');
        }
        // Their "gone" rows must precede the new users' rows in the feed.
        statuses::update(people::by_id(array_filter($earlierholders)));
        return $outcomes;
    }

    /**
     * Removes links.
     *
     * @param array $rows user (the key) and id
     * @param bool $retracts whether the feed then reports the users' completions as removed for the keys
     * @return array outcomes: unlinked, absent or refused
     */
    public static function unlink(array $rows, bool $retracts): array {
        global $DB;
        $outcomes = [];
        foreach ($rows as ['user' => $key, 'id' => $userid]) {
            $user = people::by_id([$userid])[$userid] ?? null;
            if (!$user) {
                $outcomes[] = writes::outcome('absent');
            } else if ($retracts && $key === $user->personkey && $key === $user->idnumber) {
                $outcomes[] = writes::refuse('idnumber-is-key');
            } else {
                if ($retracts && $key === $user->personkey) {
                    resets::undo_for_users([$userid]); // The account was not the bridge's to manage.
                }
                $DB->delete_records(self::TABLE, ['userid' => $userid, 'personkey' => $key]);
                statuses::update(people::by_id([$userid]));
                if ($retracts) {
                    statuses::retract($userid, $key);
                }
                $outcomes[] = writes::outcome('unlinked');
            }
        }
        return $outcomes;
    }

    /**
     * Links the users who are known by their ID number alone, unless several have the same.
     *
     * @param array $users
     * @param string $prefix the start of the bridge's keys
     */
    public static function link_by_idnumber(array $users, string $prefix): void {
        $keys = [];
        foreach ($users as $user) {
            if (!$user->islinked && !$user->deleted && $prefix !== '' && str_starts_with($user->personkey, $prefix)) {
                $keys[] = $user->personkey;
            }
        }
        foreach ($keys ? array_filter(people::by_key($keys)) : [] as $user) {
            if (!$user->islinked && !self::check_user($user) && !self::check_key($user->personkey)) {
                self::store($user->personkey, $user->id);
            }
        }
    }

    /**
     * Returns the users whose training the bridge manages. The nightly task changes nobody else's own completions.
     *
     * @param array $userids
     * @return array
     */
    public static function list_managed(array $userids): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($userids, onemptyitems: 0);
        return $DB->get_fieldset_select(self::TABLE, 'userid', "managed = 1 AND userid $in", $params);
    }

    /**
     * Returns a trust's keys whose training the bridge manages.
     *
     * @param string $prefix
     * @return array
     */
    public static function list_managed_keys(string $prefix): array {
        global $DB;
        $where = 'managed = 1 AND ' . $DB->sql_like('personkey', '?');
        return $DB->get_fieldset_select(self::TABLE, 'personkey', $where, [$DB->sql_like_escape($prefix) . '%']);
    }

    /**
     * Sets whether the bridge manages the training of the users with these keys, and returns their ids.
     *
     * @param array $keys
     * @param bool $ismanaged
     * @return array
     */
    public static function set_managed(array $keys, bool $ismanaged): array {
        global $DB;
        $users = array_intersect_key(array_filter(people::by_key($keys)), array_flip($keys));
        foreach ($ismanaged ? $users : [] as $user) {
            if (!$user->islinked && !self::check_user($user) && !self::check_key($user->personkey)) {
                self::store($user->personkey, $user->id);
            }
        }
        [$in, $params] = $DB->get_in_or_equal($keys, onemptyitems: '');
        $DB->set_field_select(self::TABLE, 'managed', (int) $ismanaged, "personkey $in", $params);
        return array_column($users, 'id');
    }

    /**
     * Sets users' own ID numbers.
     *
     * @param array $rows id, idnumber and, for a second account that is being closed, successor
     * @return array outcomes: updated or refused
     */
    public static function set_idnumbers(array $rows): array {
        $users = people::by_id([...array_column($rows, 'id'), ...array_column($rows, 'successor')]);
        return array_map(function (array $row) use ($users): array {
            $user = $users[$row['id']] ?? null;
            $code = self::check_user($user);
            if (!$code && isset($row['successor'])) {
                $code = self::check_user($users[$row['successor']] ?? null);
            }
            if ($code) {
                return writes::refuse($code);
            }
            return writes::run_row(function () use ($user, $row): array {
                if (isset($row['successor'])) {
                    memberships::copy($user->id, $row['successor']);
                }
                return self::set_idnumber($user, $row['idnumber']);
            });
        }, $rows);
    }

    /**
     * Links a key to a user who has no link.
     *
     * @param string $key
     * @param int $userid
     * @return int the id of the user who had the key, or 0
     */
    public static function store(string $key, int $userid): int {
        global $DB;
        $link = ['personkey' => $key, 'userid' => $userid, 'timecreated' => time(), 'managed' => 0];
        if (!$earlier = $DB->get_record(self::TABLE, ['personkey' => $key])) {
            $DB->insert_record(self::TABLE, $link, false);
            return 0;
        }
        $DB->update_record(self::TABLE, ['id' => $earlier->id] + $link);
        return $earlier->userid;
    }

    /**
     * Returns the code for why a key cannot be stored, or an empty string.
     *
     * @param string $key
     * @return string
     */
    public static function check_key(string $key): string {
        return $key === '' || \core_text::strlen($key) > self::MAX_KEY_LENGTH ? 'idnumber-invalid' : '';
    }

    /**
     * Returns the code for why a user cannot be linked, or an empty string.
     *
     * @param \stdClass|null $user
     * @return string
     */
    private static function check_user(?\stdClass $user): string {
        return $user ? (people::is_built_in($user) ? 'protected-account' : '') : 'unknown-account';
    }

    /**
     * Takes the identifiers from suspended accounts that were merged into a user, who needs them now.
     *
     * A merge moves the link to the kept account, and leaves the closed one with the key as its ID number.
     *
     * @param int $userid
     * @return \stdClass[] the closed accounts' ids and former addresses
     */
    public static function retire_merged(int $userid): array {
        global $DB;
        $closed = $DB->get_records_sql(
            'SELECT u.id, u.email
               FROM {local_esrbridge_link} l
               JOIN {user} u ON u.idnumber = l.personkey AND u.suspended = 1 AND u.deleted = 0
              WHERE l.userid = ? AND NOT EXISTS (SELECT 1 FROM {local_esrbridge_link} o WHERE o.userid = u.id)',
            [$userid]
        );
        foreach ($closed as $user) {
            $name = "unlinked-$user->id";
            $values = ['idnumber' => $name, 'username' => $name, 'email' => "$name@no-mail.invalid"];
            account_writer::update_user(['id' => $user->id] + $values);
        }
        return $closed;
    }

    /**
     * Sets one user's ID number. Moodle itself does not keep them unique.
     *
     * @param \stdClass $user
     * @param string $idnumber
     * @return array
     */
    private static function set_idnumber(\stdClass $user, string $idnumber): array {
        global $DB;
        if ($idnumber === $user->idnumber) {
            return writes::outcome('updated');
        }
        if (\core_text::strlen($idnumber) > 255) {
            return writes::refuse('idnumber-invalid');
        }
        self::retire_merged($user->id);
        $isother = 'idnumber = ? AND id <> ? AND deleted = 0';
        if ($idnumber !== '' && $DB->record_exists_select('user', $isother, [$idnumber, $user->id])) {
            return writes::refuse('idnumber-taken');
        }
        account_writer::update_user(['id' => $user->id, 'idnumber' => $idnumber]);
        $user->idnumber = $idnumber;
        return writes::outcome('updated');
    }
}
