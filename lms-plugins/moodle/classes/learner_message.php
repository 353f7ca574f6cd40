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

use core\message\message;

/**
 * Sends a message that asks a learner to renew, and notes on its records whether its e-mail is still owed.
 * Moodle stores the notification first, and then only says that some channel has failed. So a retry is just the e-mail.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class learner_message {
    /** @var int An e-mail that has failed every night for this long has an address that does not work. */
    private const RETRY_SECONDS = 30 * DAYSECS;

    /** @var bool Whether the mailer has reported a failure since the last message was begun. */
    private static bool $hasmailfailed = false;

    /**
     * Returns a notification from the site.
     *
     * @param string $provider
     * @param \stdClass $user
     * @param string $subject
     * @param string $text
     * @param string[] $urls the addresses in the text
     * @return message
     */
    public static function create(string $provider, \stdClass $user, string $subject, string $text, array $urls): message {
        $message = new message();
        $message->component = 'local_esrbridge';
        $message->name = $provider;
        $message->notification = 1;
        $message->courseid = SITEID;
        $message->userfrom = \core_user::get_noreply_user();
        $message->userto = $user;
        $message->subject = $subject;
        $message->smallmessage = $subject;
        $message->fullmessage = $text;
        $message->fullmessageformat = FORMAT_PLAIN;
        $message->fullmessagehtml = self::to_html($text, $urls);
        return $message;
    }

    /**
     * Returns plain text as HTML. Only the given addresses become links, so that a name cannot add one.
     *
     * @param string $text
     * @param string[] $urls
     * @return string
     */
    public static function to_html(string $text, array $urls): string {
        $links = [];
        foreach ($urls as $url) {
            $links[s($url)] = \html_writer::link($url, s($url));
        }
        return nl2br(strtr(s($text), $links));
    }

    /**
     * Sends a message by all of its user's channels. Inside a transaction Moodle would send it later, and hide a failure.
     *
     * @param message $message
     * @param \stdClass[] $records those that it names
     */
    public static function send(message $message, array $records): void {
        self::$hasmailfailed = false;
        $isdelivered = message_send($message);
        if (!$isdelivered && !$message->savedmessageid) {
            return; // The site has disabled it.
        }
        // Moodle gives up on these addresses before it asks the mailer.
        $isunreachable = !validate_email($message->userto->email) || over_bounce_threshold($message->userto);
        $isowed = !$isdelivered && (self::$hasmailfailed || $isunreachable);
        self::set_field($records, 'timenotified', time());
        self::set_field($records, 'timeunsent', $isowed ? time() : 0);
    }

    /**
     * Returns whether the e-mail about a record has failed, and is worth another try.
     *
     * @param \stdClass $record
     * @return bool
     */
    public static function is_owed(\stdClass $record): bool {
        return $record->timeunsent > time() - self::RETRY_SECONDS;
    }

    /**
     * Returns the records for which that is so.
     *
     * @return \stdClass[]
     */
    public static function list_owed(): array {
        global $DB;
        return $DB->get_records_select(ledger::TABLE, 'timeunsent > ?', [time() - self::RETRY_SECONDS]);
    }

    /**
     * Sends only the e-mail of a message, unless its user has since stopped all of those.
     *
     * @param message $message
     * @param \stdClass[] $records those that it names
     */
    public static function resend(message $message, array $records): void {
        global $CFG;
        require_once($CFG->dirroot . '/message/lib.php');
        $email = get_message_processors(true)['email'] ?? null;
        $isunwanted = !$email || $message->userto->emailstop;
        if ($isunwanted || $email->object->send_message($message->get_eventobject_for_processor('email'))) {
            self::set_field($records, 'timenotified', time());
            self::set_field($records, 'timeunsent', 0);
        }
    }

    /**
     * Observes Moodle's event for an e-mail that the mailer or its server has refused.
     */
    public static function note_failure(): void {
        self::$hasmailfailed = true;
    }

    /**
     * Stores a value in records.
     *
     * @param \stdClass[] $records
     * @param string $column
     * @param int $time
     */
    private static function set_field(array $records, string $column, int $time): void {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal(array_column($records, 'id'));
        $DB->set_field_select(ledger::TABLE, $column, $time, "id $in", $params);
    }
}
