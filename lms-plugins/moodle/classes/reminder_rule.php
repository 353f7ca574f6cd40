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
 * Decides when a learner is reminded to renew a record. No I/O.
 * A reminder is sent only when its day comes. Days that passed before the site or the account had reminders are not made
 * up for, so going live sends no more than any other night does.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class reminder_rule {
    /** @var int[] A learner is reminded when the renewal days begin, and this many days before the last valid one. */
    private const DAYS_BEFORE_EXPIRY = [30, 7];

    /** @var int A message also stands for the reminders of this many days to come. People train in several subjects together. */
    private const DAYS_AHEAD = 14;

    /**
     * Creates the rule for one night.
     *
     * @param ledger_rules $rules
     * @param int $timelastrun
     * @param int $now
     */
    public function __construct(
        /** @var ledger_rules The site's rules. */
        private readonly ledger_rules $rules,
        /** @var int When the last reminders were sent. */
        private readonly int $timelastrun,
        /** @var int The current time. */
        private readonly int $now
    ) {
    }

    /**
     * Returns whether a record calls for a message tonight.
     *
     * @param \stdClass $record
     * @param bool $isresetannounced whether another plugin tells the learner when the renewal days begin
     * @return bool
     */
    public function needs_message(\stdClass $record, bool $isresetannounced = false): bool {
        $timecovered = clock::add((int) $record->timenotified, self::DAYS_AHEAD . ' day');
        $times = array_diff($this->list_times($record), $isresetannounced ? [$this->rules->get_reset_time($record)] : []);
        return (bool) array_filter($times, fn($time) => $time > max($this->timelastrun, $timecovered) && $time <= $this->now);
    }

    /**
     * Returns whether a message that is sent tonight names a record.
     *
     * @param \stdClass $record
     * @return bool
     */
    public function is_listed(\stdClass $record): bool {
        $times = $this->list_times($record);
        // Opening the course ahead of time would not renew it, so it waits for its own reminder.
        $waits = renewal_progress::read($record)->needsonlylooks;
        return $times
            && min($times) <= ($waits ? $this->now : clock::add($this->now, self::DAYS_AHEAD . ' day'))
            && $this->rules->get_halfway_time($record) <= $this->now;
    }

    /**
     * Returns the times of a record's reminders. None is after its expiry, or so early that a pass would be practice.
     *
     * @param \stdClass $record
     * @return int[]
     */
    private function list_times(\stdClass $record): array {
        $times = array_map(fn($days) => clock::add($record->timeexpires, "-$days day"), self::DAYS_BEFORE_EXPIRY);
        $times[] = $this->rules->get_reset_time($record);
        $isuseful = fn($time) => $time >= $this->rules->get_halfway_time($record) && $time <= $record->timeexpires;
        return $record->timeexpires ? array_filter($times, $isuseful) : [];
    }
}
