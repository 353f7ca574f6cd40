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
 * Reminds learners of their renewals each night: on their calendars, and in one message for all their courses.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class reminders {
    /** @var string The message provider. */
    private const PROVIDER = 'reminder';

    /** @var bool[] Whether local_recompletion announces a course's reset, by course id. */
    private array $announced = [];

    /**
     * Creates one night's run.
     *
     * @param reminder_rule $rule
     */
    private function __construct(
        /** @var reminder_rule Says whose reminder is due. */
        private readonly reminder_rule $rule
    ) {
    }

    /**
     * Returns whether the site has chosen reminders, and Moodle's notification settings let them reach anyone.
     *
     * @return bool
     */
    public static function are_sent(): bool {
        $name = 'local_esrbridge_' . self::PROVIDER;
        return site_options::is_on(site_options::REMINDERS)
            && !get_config('message', "{$name}_disable")
            && get_config('message', "message_provider_{$name}_enabled");
    }

    /**
     * Updates the calendars and sends the messages.
     *
     * @return int the number of batches that failed
     */
    public static function run(): int {
        global $DB;
        $now = time();
        $ison = site_options::is_on(site_options::REMINDERS);
        $timelastrun = (int) get_config('local_esrbridge', 'timereminded') ?: clock::add($now, '0 day') - 1;
        $run = new self(new reminder_rule(ledger::get_site_rules(), $timelastrun, $now));
        $managed = $ison ? $DB->get_fieldset(links::TABLE, 'userid', ['managed' => 1]) : [];
        $failures = 0;
        $everyone = array_unique([...$managed, ...renewal_calendar::list_users()]);
        foreach (array_chunk($everyone, comparison::USERS_PER_BATCH) as $userids) {
            try {
                $renewals = $ison ? renewal_list::load($userids) : [];
                renewal_calendar::update($userids, $renewals);
                array_map($run->remind(...), array_keys($renewals), $renewals);
            } catch (\Throwable $error) {
                mtrace("Reminders from user $userids[0] on: " . get_class($error) . " in {$error->getFile()}");
                $failures++;
            }
        }
        $timedone = $failures ? $timelastrun : $now;
        set_config('timereminded', $ison && $managed ? $timedone : 0, 'local_esrbridge');
        return $failures;
    }

    /**
     * Sends a user their message if one is due, or else the e-mail of the last one if that has failed.
     *
     * @param int $userid
     * @param array $records by course id
     */
    private function remind(int $userid, array $records): void {
        $needsmessage = fn($record) => $this->rule->needs_message($record, $this->is_announced($record));
        $isdue = (bool) array_filter($records, $needsmessage);
        $listed = array_filter($records, $isdue ? $this->rule->is_listed(...) : learner_message::is_owed(...));
        if (!$listed || !self::are_sent()) {
            return;
        }
        usort($listed, fn($first, $second) => $first->timeexpires <=> $second->timeexpires);
        $user = \core_user::get_user($userid);
        $language = force_current_language($user->lang);
        try {
            $message = self::create_message($user, $listed);
        } finally {
            force_current_language($language);
        }
        $isdue ? learner_message::send($message, $listed) : learner_message::resend($message, $listed);
    }

    /**
     * Returns whether local_recompletion sends its own message when the plugin has it reset a record's course.
     *
     * @param \stdClass $record
     * @return bool
     */
    private function is_announced(\stdClass $record): bool {
        $id = $record->courseid;
        return $record->state === ledger::RESET && $record->origin !== 'bridge'
            && ($this->announced[$id] ??= recompletion::sends_message($id));
    }

    /**
     * Returns the message.
     *
     * @param \stdClass $user
     * @param array $records
     * @return \core\message\message
     */
    private static function create_message(\stdClass $user, array $records): \core\message\message {
        $geturl = fn($record) => (new \moodle_url('/course/view.php', ['id' => $record->courseid]))->out(false);
        $describe = fn($record) => renewal_list::get_name($record) . "\n" . training_page::describe($record) . "\n"
            . $geturl($record);
        $values = [
            'firstname' => $user->firstname,
            'course' => renewal_list::get_name($records[0]),
            'count' => count($records),
            'courses' => implode("\n\n", array_map($describe, $records)),
            'link' => (new \moodle_url('/local/esrbridge/index.php'))->out(false),
        ];
        $subject = get_string(count($records) > 1 ? 'remindersubjectmany' : 'remindersubject', 'local_esrbridge', $values);
        $text = get_string('remindertext', 'local_esrbridge', $values);
        $urls = [$values['link'], ...array_map($geturl, $records)];
        $message = learner_message::create(self::PROVIDER, $user, $subject, $text, $urls);
        $message->contexturl = $values['link'];
        $message->contexturlname = get_string('mytraining', 'local_esrbridge');
        return $message;
    }
}
