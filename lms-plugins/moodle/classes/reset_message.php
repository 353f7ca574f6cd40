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
 * Notifies a learner that a course is ready to be taken again, if that is enabled in Moodle's notification settings.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class reset_message {
    /** @var string Moodle's setting that disables the message provider. */
    private const DISABLED = 'local_esrbridge_reset_disable';

    /**
     * Disables the notification. Moodle enables every new one.
     */
    public static function disable(): void {
        set_config(self::DISABLED, 1, 'message');
    }

    /**
     * Sends it once for a record, which the caller saves. Moodle delivers it only if the transaction commits.
     *
     * @param ledger $ledger
     * @param \stdClass $record
     */
    public static function send(ledger $ledger, \stdClass $record): void {
        if (get_config('message', self::DISABLED) || !ledger::is_present($record) || !empty($record->timenotified)) {
            return;
        }
        if (reminders::are_sent()) {
            return; // They name all of the learner's courses in one message.
        }
        $user = \core_user::get_user($ledger->userid);
        $course = get_course($ledger->course->id);
        if (!self::can_take($user, $course) || recompletion::sends_message($course->id)) {
            return;
        }
        $language = force_current_language($user->lang);
        try {
            $message = self::create_message($user, $course, $ledger->get_leading());
        } finally {
            force_current_language($language);
        }
        if (message_send($message)) {
            $record->timenotified = time();
        }
    }

    /**
     * Returns whether a user can sign in and open a course.
     *
     * @param \stdClass $user
     * @param \stdClass $course
     * @return bool
     */
    private static function can_take(\stdClass $user, \stdClass $course): bool {
        return !$user->suspended && $user->auth !== 'nologin' && $course->visible
            && is_enrolled(\context_course::instance($course->id), $user, onlyactive: true);
    }

    /**
     * Returns the message.
     *
     * @param \stdClass $user
     * @param \stdClass $course
     * @param \stdClass $record the record that says how long they are trained
     * @return \core\message\message
     */
    private static function create_message(\stdClass $user, \stdClass $course, \stdClass $record): \core\message\message {
        $context = \context_course::instance($course->id);
        $values = [
            'firstname' => $user->firstname,
            'course' => format_string($course->fullname, true, ['context' => $context, 'escape' => false]),
            'dates' => training_page::describe($record),
            'link' => $context->get_url()->out(false),
        ];
        $message = new \core\message\message();
        $message->component = 'local_esrbridge';
        $message->name = 'reset';
        $message->courseid = $course->id;
        $message->userfrom = \core_user::get_noreply_user();
        $message->userto = $user;
        $message->subject = get_string('resetsubject', 'local_esrbridge', $values);
        $message->smallmessage = $message->subject;
        $message->fullmessage = get_string('resettext', 'local_esrbridge', $values);
        $message->fullmessageformat = FORMAT_PLAIN;
        $message->fullmessagehtml = '';
        $message->contexturl = $values['link'];
        $message->contexturlname = $values['course'];
        return $message;
    }
}
