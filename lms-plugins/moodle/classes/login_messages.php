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
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class login_messages {
    /**
     * Sends messages.
     *
     * @param array $rows user (the key) and kind: invitation or username
     * @return array outcomes: sent, skipped or refused
     */
    public static function send(array $rows): array {
        $users = people::by_key(array_column($rows, 'user'));
        return array_map(function (array $row) use ($users): array {
            if ($code = people::check_key($users, $row['user'])) {
                return writes::refuse($code);
            }
            $user = \core_user::get_user($users[$row['user']]->id);
            return $row['kind'] === 'invitation' ? self::invite($user) : self::send_username($user);
        }, $rows);
    }

    /**
     * E-mails a first password. That replaces the password, so only a manual account that was never used gets one.
     *
     * @param \stdClass $user
     * @return array
     */
    public static function invite(\stdClass $user): array {
        if ($user->firstaccess || $user->lastaccess || $user->currentlogin || $user->auth !== 'manual' || is_siteadmin($user)) {
            return writes::outcome('skipped');
        }
        if (!self::is_reachable($user)) {
            return writes::refuse('not-sent');
        }
        set_user_preference('auth_forcepasswordchange', 1, $user);
        return setnew_password_and_mail($user) ? writes::outcome('sent') : writes::refuse('not-sent');
    }

    /**
     * E-mails a user's new user name.
     *
     * @param \stdClass $user
     * @return array
     */
    private static function send_username(\stdClass $user): array {
        global $CFG;
        $values = (object) [
            'firstname' => $user->firstname,
            'username' => $user->username,
            'sitename' => html_to_text(format_string(get_site()->fullname)),
            'link' => $CFG->wwwroot . '/login/',
        ];
        $strings = get_string_manager();
        $issent = self::is_reachable($user) && email_to_user(
            $user,
            \core_user::get_support_user(),
            $strings->get_string('usernamesubject', 'local_esrbridge', $values, $user->lang),
            $strings->get_string('usernametext', 'local_esrbridge', $values, $user->lang)
        );
        return $issent ? writes::outcome('sent') : writes::refuse('not-sent');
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
