<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * E-mails users about how to sign in.
 */
final class login_messages {

    /**
     * Sends messages. An invitation sets a new password, so only a manual account that has never been used gets one.
     *
     * @param array $input rows: [{user, kind}]; the kind is invitation or username
     * @return array outcomes: sent, skipped or refused
     */
    public static function send(array $input): array {
        $rows = operations::rows($input, ['user', 'kind']);
        $users = people::by_key(array_column($rows, 'user'));
        $outcomes = [];
        foreach ($rows as $row) {
            if (!isset($users[$row['user']])) {
                $outcomes[] = operations::outcome('refused', 'unknown-account');
            } else if (!in_array($row['kind'], ['invitation', 'username'], true)) {
                $outcomes[] = operations::outcome('refused', 'value-invalid');
            } else {
                $outcomes[] = self::send_one(\core_user::get_user($users[$row['user']]->id), $row['kind'] === 'invitation');
            }
        }
        return ['outcomes' => $outcomes];
    }

    private static function send_one(\stdClass $user, bool $isinvitation): array {
        $hassignedin = $user->firstaccess || $user->lastaccess || $user->currentlogin;
        if ($isinvitation && ($hassignedin || $user->auth !== 'manual' || is_siteadmin($user))) {
            return operations::outcome('skipped');
        }
        // Totara reports success for these without sending anything, and would still replace the password.
        $isreachable = !$user->suspended && validate_email($user->email) && substr($user->email, -8) !== '.invalid';
        $issent = $isreachable && ($isinvitation ? setnew_password_and_mail($user) : self::send_username($user));
        return $issent ? operations::outcome('sent') : operations::outcome('refused', 'not-sent');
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
