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
 * Creates, updates and suspends accounts in bulk. Only changed values are checked, because old ones may be untidy.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class account_writer {
    /** @var int[] The columns that the bridge writes, with their lengths. */
    private const LENGTHS = [
        'username' => 100, 'firstname' => 100, 'middlename' => 255, 'lastname' => 100, 'email' => 100, 'auth' => 20,
    ];

    /** @var array The result of people::by_key(). */
    private array $users;

    /** @var profile_fields The site's fields. */
    private profile_fields $fields;

    /** @var array The stored profile fields by user id. */
    private array $values;

    /** @var array The ids of the users who have each of the call's e-mail addresses, in lower case. */
    private array $emailholders = [];

    /**
     * Loads the accounts of a call's rows.
     *
     * @param array $rows
     */
    public function __construct(array $rows) {
        global $DB;
        $this->users = people::by_key(array_column($rows, 'user'));
        $this->fields = new profile_fields();
        $this->values = $this->fields->load_values(array_column(array_filter($this->users), 'id'));
        if ($emails = array_map('strtolower', array_column($rows, 'email'))) {
            [$in, $params] = $DB->get_in_or_equal($emails);
            $holders = $DB->get_records_select_menu('user', "deleted = 0 AND LOWER(email) $in", $params, '', 'id, email');
            foreach ($holders as $userid => $email) {
                $this->emailholders[strtolower($email)][$userid] = $userid;
            }
        }
    }

    /**
     * Updates an account, or creates it. A suspended account stays suspended.
     *
     * @param array $row
     * @param bool $creates
     * @return array the outcome (saved or refused) and the user's id, which is 0 if there is no account
     */
    public function save(array $row, bool $creates): array {
        $code = people::check_key($this->users, $row['user']);
        $user = $code ? null : $this->users[$row['user']];
        $isnew = $creates && $code === 'unknown-account';
        $outcome = $code && !$isnew ? writes::refuse($code) : writes::run_row(fn() => $this->write($row, $user));
        if (isset($outcome['id'])) {
            $user = $this->users[$row['user']] = people::by_id([$outcome['id']])[$outcome['id']];
            $this->values[$user->id] = $this->fields->load_values([$user->id])[$user->id] ?? [];
            if ($isnew) {
                login_messages::invite(\core_user::get_user($user->id));
            }
        }
        return $outcome + ['id' => $user->id ?? 0];
    }

    /**
     * Suspends an account, which ends its sessions, or reactivates it.
     *
     * @param string $key
     * @param bool $issuspended
     * @return array as for save()
     */
    public function set_suspended(string $key, bool $issuspended): array {
        if ($code = people::check_key($this->users, $key)) {
            return writes::refuse($code) + ['id' => 0];
        }
        $user = $this->users[$key];
        if ($user->suspended != $issuspended) {
            if (self::is_protected($user)) {
                return writes::refuse('protected-account') + ['id' => $user->id];
            }
            $user->suspended = (int) $issuspended;
            self::update_user(['id' => $user->id, 'suspended' => $user->suspended]);
            \core\session\manager::destroy_user_sessions($user->id);
        }
        return writes::outcome('saved') + ['id' => $user->id];
    }

    /**
     * Creates a user without a password. Moodle 5.3 has moved its function for this, and 6.0 removes the old one.
     *
     * @param array $values
     * @param bool $hasevent whether Moodle triggers its event
     * @return int the user's id
     */
    public static function create_user(array $values, bool $hasevent = true): int {
        global $CFG;
        require_once($CFG->dirroot . '/user/lib.php');
        $create = method_exists(\core\user::class, 'create_user') ? \core\user::create_user(...) : user_create_user(...);
        return $create((object) ($values + ['password' => AUTH_PASSWORD_NOT_CACHED]), false, $hasevent);
    }

    /**
     * Updates a user, but not their password. Its function has moved in the same way.
     *
     * @param array $values with the user's id
     * @param bool $hasevent whether Moodle triggers its event
     */
    public static function update_user(array $values, bool $hasevent = true): void {
        global $CFG;
        require_once($CFG->dirroot . '/user/lib.php');
        $update = method_exists(\core\user::class, 'update_user') ? \core\user::update_user(...) : user_update_user(...);
        $update((object) $values, false, $hasevent);
    }

    /**
     * Writes the values that differ.
     *
     * @param array $row
     * @param \stdClass|null $user
     * @return array the outcome, with the user's id if anything was written
     */
    private function write(array $row, ?\stdClass $user): array {
        global $CFG;
        $row['auth'] = $row['auth'] ?: $user->auth ?? 'manual';
        $changes = array_intersect_key($row, self::LENGTHS);
        if ($user) {
            $changes = array_filter($changes, fn($value, $name) => $value !== trim($user->$name ?? ''), ARRAY_FILTER_USE_BOTH);
        }
        $changes += $row['suspended'] && empty($user->suspended) ? ['suspended' => 1] : [];
        $storedfields = $this->values[$user->id ?? 0] ?? [];
        $fields = $this->fields->find_changes($row['fields'], $storedfields);
        if (!$changes && !$fields) {
            return writes::outcome('saved');
        }
        $code = $user ? (self::is_protected($user) ? 'protected-account' : '') : links::check_key($row['user']);
        if ($user && !$code && (isset($changes['username']) || isset($changes['email']))) {
            foreach (links::retire_merged($user->id) as $closed) {
                unset($this->emailholders[strtolower($closed->email)][$closed->id]);
            }
        }
        if ($code = $code ?: $this->check_changes($changes, $user->id ?? 0) ?: (is_string($fields) ? $fields : '')) {
            return writes::refuse($code);
        }
        if ($user) {
            $userid = $user->id;
            self::update_user(['id' => $userid] + $changes, hasevent: false);
            unset($this->emailholders[strtolower($user->email)][$userid]);
        } else {
            $fixed = ['idnumber' => $row['user'], 'confirmed' => 1, 'mnethostid' => $CFG->mnet_localhost_id];
            $userid = self::create_user($changes + $fixed, hasevent: false);
        }
        if (empty($user->islinked)) {
            links::store($row['user'], $userid);
        }
        $this->emailholders[strtolower($row['email'])][$userid] = $userid;
        $this->fields->save_changes($userid, $fields, $storedfields);
        if ($user && isset($changes['auth']) && !is_internal_auth($changes['auth'])) {
            // Moodle would lock the user out, because it cannot change a password in the directory.
            unset_user_preference('auth_forcepasswordchange', $userid);
        }
        if (isset($changes['suspended'])) {
            \core\session\manager::destroy_user_sessions($userid);
        }
        ($user ? \core\event\user_updated::class : \core\event\user_created::class)::create_from_userid($userid)->trigger();
        return writes::outcome('saved') + ['id' => $userid];
    }

    /**
     * Returns the code of the first rule that a changed value breaks, or an empty string.
     *
     * @param array $changes
     * @param int $userid
     * @return string
     */
    private function check_changes(array $changes, int $userid): string {
        global $CFG, $DB;
        foreach (array_intersect_key($changes, self::LENGTHS) as $name => $value) {
            $isclean = $value === \core_user::clean_field($value, $name) && ($value !== '' || $name === 'middlename');
            $code = \core_text::strlen($value) > self::LENGTHS[$name] ? 'value-too-long' : match ($name) {
                'username' => !$isclean ? 'username-invalid' : ($DB->record_exists_select(
                    'user',
                    'username = ? AND mnethostid = ? AND id <> ?',
                    [$value, $CFG->mnet_localhost_id, $userid]
                ) ? 'username-taken' : ''),
                'email' => !validate_email($value) ? 'email-invalid'
                    : (array_diff($this->emailholders[strtolower($value)] ?? [], [$userid]) ? 'email-taken' : ''),
                'auth' => $isclean && exists_auth_plugin($value) ? '' : 'auth-invalid',
                default => $isclean ? '' : ($value === '' ? 'name-blank' : 'name-invalid'),
            };
            if ($code) {
                return $code;
            }
        }
        return '';
    }

    /**
     * Returns whether the bridge must never change a user.
     *
     * @param \stdClass $user
     * @return bool
     */
    private static function is_protected(\stdClass $user): bool {
        return people::is_built_in($user) || is_siteadmin($user->id);
    }
}
