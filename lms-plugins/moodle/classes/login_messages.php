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
 * E-mails users about how to sign in.
 *
 * A bridge whose database was restored asks again, so a user preference holds a hash of the last message of each kind.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class login_messages {
    /** @var array The user preference for each kind of message. */
    public const PREFERENCES = ['invitation' => 'local_esrbridge_invitation', 'username' => 'local_esrbridge_username'];

    /** @var string Stands in for a revoked password. It is no hash, so nothing matches it. */
    private const NO_PASSWORD = 'revoked';

    /**
     * Sends messages.
     *
     * @param array $rows user (the key) and kind: invitation, username or revocation
     * @return array outcomes: sent, skipped or refused
     */
    public static function send(array $rows): array {
        $users = people::by_key(array_column($rows, 'user'));
        return array_map(function (array $row) use ($users): array {
            if ($code = people::check_key($users, $row['user'])) {
                return writes::refuse($code);
            }
            $user = \core_user::get_user($users[$row['user']]->id);
            if ($row['kind'] === 'revocation') {
                return self::revoke($user);
            }
            return $row['kind'] === 'invitation' ? self::invite($user) : self::send_username($user);
        }, $rows);
    }

    /**
     * Shuts out whoever reads an address that the account no longer has.
     *
     * @param \stdClass $user
     * @return array
     */
    private static function revoke(\stdClass $user): array {
        global $CFG, $DB;
        require_once($CFG->dirroot . '/user/editlib.php');
        if ($user->auth !== 'manual' || is_siteadmin($user)) {
            return writes::outcome('skipped');
        }
        $DB->set_field('user', 'password', self::NO_PASSWORD, ['id' => $user->id]);
        self::cancel_reset($user);
        // The link that confirms a new address needs no login, and a reset could then be sent there.
        cancel_email_update($user->id);
        $DB->delete_records('external_tokens', ['userid' => $user->id]);
        \core\session\manager::destroy_user_sessions($user->id);
        return writes::outcome('sent');
    }

    /**
     * Ends a reset link, which Moodle keeps when the password or the address changes.
     *
     * @param \stdClass $user
     */
    private static function cancel_reset(\stdClass $user): void {
        global $DB;
        $DB->delete_records('user_password_resets', ['userid' => $user->id]);
    }

    /**
     * E-mails a first password. That replaces the password, so only a manual account that is unused or has none gets one.
     *
     * @param \stdClass $user
     * @return array
     */
    public static function invite(\stdClass $user): array {
        $hassignedin = $user->firstaccess || $user->lastaccess || $user->currentlogin;
        $isinuse = $hassignedin && $user->password !== self::NO_PASSWORD;
        if ($isinuse || $user->auth !== 'manual' || is_siteadmin($user)) {
            return writes::outcome('skipped');
        }
        if (self::was_sent($user, 'invitation')) {
            return writes::outcome('skipped');
        }
        if (!self::is_reachable($user)) {
            return writes::refuse('not-sent');
        }
        self::cancel_reset($user);
        set_user_preference('auth_forcepasswordchange', 1, $user);
        return setnew_password_and_mail($user) ? self::record_sent($user->id, 'invitation') : writes::refuse('not-sent');
    }

    /**
     * E-mails a user's new user name.
     *
     * @param \stdClass $user
     * @return array
     */
    private static function send_username(\stdClass $user): array {
        global $CFG;
        if (self::was_sent($user, 'username')) {
            return writes::outcome('skipped');
        }
        $values = (object) [
            'firstname' => $user->firstname,
            'username' => $user->username,
            'sitename' => html_to_text(format_string(get_site()->fullname)),
            'link' => $CFG->wwwroot . '/login/',
        ];
        $strings = get_string_manager();
        $text = $strings->get_string('usernametext', 'local_esrbridge', $values, $user->lang);
        $issent = self::is_reachable($user) && email_to_user(
            $user,
            \core_user::get_support_user(),
            $strings->get_string('usernamesubject', 'local_esrbridge', $values, $user->lang),
            $text,
            learner_message::to_html($text, [$values->link])
        );
        return $issent ? self::record_sent($user->id, 'username') : writes::refuse('not-sent');
    }

    /**
     * Returns whether the last message of this kind still holds.
     *
     * @param \stdClass $user
     * @param string $kind
     * @return bool
     */
    private static function was_sent(\stdClass $user, string $kind): bool {
        return get_user_preferences(self::PREFERENCES[$kind], '', $user) === self::hash_message($user, $kind);
    }

    /**
     * Records a message. The user is read again, because an invitation has changed the password.
     *
     * @param int $userid
     * @param string $kind
     * @return array
     */
    private static function record_sent(int $userid, string $kind): array {
        set_user_preference(self::PREFERENCES[$kind], self::hash_message(\core_user::get_user($userid), $kind), $userid);
        return writes::outcome('sent');
    }

    /**
     * Returns a hash of what a message says. An invitation is due again for another address or a replaced password.
     *
     * @param \stdClass $user
     * @param string $kind
     * @return string
     */
    private static function hash_message(\stdClass $user, string $kind): string {
        return hash('sha256', $kind === 'invitation' ? strtolower($user->email) . ' ' . $user->password : $user->username);
    }

    /**
     * Returns whether an e-mail could arrive. Moodle reports success for the others without sending anything.
     *
     * @param \stdClass $user
     * @return bool
     */
    private static function is_reachable(\stdClass $user): bool {
        return !$user->suspended && validate_email($user->email) && !str_ends_with($user->email, '.invalid');
    }
}
