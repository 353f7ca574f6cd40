<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * E-mails users about how to sign in.
 *
 * A bridge whose database was restored asks again, so a user preference holds a hash of the last message of each kind.
 */
final class login_messages {

    /** Stands in for a revoked password. It is no hash, so nothing matches it. */
    private const NO_PASSWORD = 'revoked';

    /**
     * Sends messages. An invitation sets a new password, so only a manual account that has never been used, or has
     * no password, gets one. A revocation removes the password and sends nothing.
     *
     * @param array $input rows: [{user, kind}]; the kind is invitation, username or revocation
     * @return array outcomes: sent, skipped or refused
     */
    public static function send(array $input): array {
        $rows = operations::rows($input, ['user', 'kind']);
        $users = people::by_key(array_column($rows, 'user'));
        $outcomes = [];
        foreach ($rows as $row) {
            if (!isset($users[$row['user']])) {
                $outcomes[] = operations::outcome('refused', 'unknown-account');
            } else if ($row['kind'] === 'revocation') {
                $outcomes[] = self::revoke(\core_user::get_user($users[$row['user']]->id));
            } else if (!in_array($row['kind'], ['invitation', 'username'], true)) {
                $outcomes[] = operations::outcome('refused', 'value-invalid');
            } else {
                $outcomes[] = self::send_one(\core_user::get_user($users[$row['user']]->id), $row['kind'] === 'invitation');
            }
        }
        return ['outcomes' => $outcomes];
    }

    /**
     * Shuts out whoever reads an address that the account no longer has.
     */
    private static function revoke(\stdClass $user): array {
        global $CFG, $DB;
        require_once($CFG->dirroot . '/user/editlib.php');
        if ($user->auth !== 'manual' || is_siteadmin($user)) {
            return operations::outcome('skipped');
        }
        $DB->set_field('user', 'password', self::NO_PASSWORD, ['id' => $user->id]);
        self::cancel_reset($user);
        // The link that confirms a new address needs no login, and a reset could then be sent there.
        cancel_email_update($user->id);
        \core\session\manager::kill_user_sessions($user->id);
        // A remembered login and the mobile app's key both outlive their session.
        \totara_core\persistent_login::kill_user($user->id);
        \totara_mobile\local\device::delete($user->id);
        return operations::outcome('sent');
    }

    /**
     * Ends a reset link, which Totara keeps when the password or the address changes.
     */
    private static function cancel_reset(\stdClass $user): void {
        global $DB;
        $DB->delete_records('user_password_resets', ['userid' => $user->id]);
    }

    private static function send_password(\stdClass $user): bool {
        self::cancel_reset($user);
        return setnew_password_and_mail($user);
    }

    private static function send_one(\stdClass $user, bool $isinvitation): array {
        $hassignedin = $user->firstaccess || $user->lastaccess || $user->currentlogin;
        $isinuse = $hassignedin && $user->password !== self::NO_PASSWORD;
        if ($isinvitation && ($isinuse || $user->auth !== 'manual' || is_siteadmin($user))) {
            return operations::outcome('skipped');
        }
        $preference = $isinvitation ? 'local_esrbridge_invitation' : 'local_esrbridge_username';
        if (get_user_preferences($preference, '', $user) === self::hash_message($user, $isinvitation)) {
            return operations::outcome('skipped');
        }
        // Totara reports success for these without sending anything, and would still replace the password.
        $isreachable = !$user->suspended && validate_email($user->email) && substr($user->email, -8) !== '.invalid';
        $issent = $isreachable && ($isinvitation ? self::send_password($user) : self::send_username($user));
        if (!$issent) {
            return operations::outcome('refused', 'not-sent');
        }
        // The user is read again, because an invitation has changed the password.
        set_user_preference($preference, self::hash_message(\core_user::get_user($user->id), $isinvitation), $user->id);
        return operations::outcome('sent');
    }

    /**
     * Returns a hash of what a message says. An invitation is due again for another address or a replaced password.
     */
    private static function hash_message(\stdClass $user, bool $isinvitation): string {
        return hash('sha256', $isinvitation ? strtolower($user->email) . ' ' . $user->password : $user->username);
    }

    private static function send_username(\stdClass $user): bool {
        global $CFG;
        $values = (object) [
            'firstname' => $user->firstname,
            'username' => $user->username,
            'sitename' => certifications::to_plain_text(get_site()->fullname),
            'link' => $CFG->wwwroot . '/login/',
        ];
        $strings = get_string_manager();
        return email_to_user($user, \core_user::get_support_user(),
            $strings->get_string('usernamesubject', 'local_esrbridge', $values, $user->lang),
            $strings->get_string('usernametext', 'local_esrbridge', $values, $user->lang));
    }
}
