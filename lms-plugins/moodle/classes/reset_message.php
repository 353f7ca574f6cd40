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
     * Sends it once for a record whose course has been reset. Callers have committed that.
     *
     * @param ledger $ledger
     * @param \stdClass $record
     */
    public static function send(ledger $ledger, \stdClass $record): void {
        if ($record->state === ledger::RESET && empty($record->timenotified) && self::is_wanted($ledger)) {
            learner_message::send(self::create_message($ledger), [$record]);
        }
    }

    /**
     * Sends the e-mails that have failed, to those who have still to take their course again.
     */
    public static function retry(): void {
        foreach (learner_message::list_owed() as $record) {
            $ledger = ledger::load($record->userid, $record->courseid);
            $isreset = $record->state === ledger::RESET && !$ledger->choose_valid();
            if ($isreset && self::is_wanted($ledger)) {
                learner_message::resend(self::create_message($ledger), [$record]);
            }
        }
    }

    /**
     * Returns whether the course can be due, and nothing else tells its learner so. Reminders name all courses in one message.
     *
     * @param ledger $ledger
     * @return bool
     */
    private static function is_wanted(ledger $ledger): bool {
        return !get_config('message', self::DISABLED)
            && !reminders::are_sent()
            && due_courses::includes($ledger)
            && !recompletion::sends_message($ledger->course->id);
    }

    /**
     * Returns the message, in its learner's language.
     *
     * @param ledger $ledger
     * @return \core\message\message
     */
    private static function create_message(ledger $ledger): \core\message\message {
        $user = \core_user::get_user($ledger->userid);
        $course = get_course($ledger->course->id);
        $context = \context_course::instance($course->id);
        $language = force_current_language($user->lang);
        try {
            $values = [
                'firstname' => $user->firstname,
                'course' => format_string($course->fullname, true, ['context' => $context, 'escape' => false]),
                'dates' => training_page::describe($ledger->get_leading()),
                'link' => $context->get_url()->out(false),
            ];
            $subject = get_string('resetsubject', 'local_esrbridge', $values);
            $text = get_string('resettext', 'local_esrbridge', $values);
        } finally {
            force_current_language($language);
        }
        $message = learner_message::create('reset', $user, $subject, $text, [$values['link']]);
        $message->courseid = $course->id;
        $message->contexturl = $values['link'];
        $message->contexturlname = $values['course'];
        return $message;
    }
}
