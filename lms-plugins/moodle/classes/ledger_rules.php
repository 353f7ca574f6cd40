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
 * The decisions about a ledger's records that depend on the time and the plugin's settings.
 *
 * It is given both, so that it and the ledger can be tested without Moodle.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class ledger_rules {
    /** @var int Moodle's DAYSECS, which is not defined without Moodle. */
    private const SECONDS_PER_DAY = 86400;

    /**
     * Creates the rules for one point in time.
     *
     * @param int $now
     * @param int $renewaldays
     * @param int $timeinstalled
     */
    public function __construct(
        /** @var int The current time. */
        private readonly int $now,
        /** @var int How many days before its expiry a course is reset. */
        private readonly int $renewaldays,
        /** @var int When the plugin was installed. */
        private readonly int $timeinstalled
    ) {
    }

    /**
     * Returns whether a record's last valid day has passed.
     *
     * @param \stdClass $record
     * @return bool
     */
    public function has_expired(\stdClass $record): bool {
        return $record->timeexpires && clock::add($record->timeexpires, '1 day') <= $this->now;
    }

    /**
     * Returns when the course is to be reset for a record, or 0 for never. That is never in the first half of its validity.
     *
     * @param \stdClass $record
     * @return int
     */
    public function get_reset_time(\stdClass $record): int {
        $halfdays = max(0, intdiv($record->timeexpires - $record->timecompleted, 2 * self::SECONDS_PER_DAY));
        $days = min($this->renewaldays, $halfdays);
        return $record->timeexpires ? clock::add($record->timeexpires, (1 - $days) . ' day') : 0;
    }

    /**
     * Returns when half of a record's validity has passed, or 0 for never. An earlier pass is practice, not a renewal.
     *
     * @param \stdClass $record
     * @return int
     */
    public function get_halfway_time(\stdClass $record): int {
        return $record->timeexpires ? intdiv($record->timecompleted + $record->timeexpires, 2) : 0;
    }

    /**
     * Returns whether a pass still counts towards the renewal of a record, so that the reset leaves it.
     *
     * @param \stdClass $record
     * @param int $time
     * @return bool
     */
    public function is_recent_pass(\stdClass $record, int $time): bool {
        $halfway = $this->get_halfway_time($record);
        return $time >= $halfway && $this->now - $time <= $halfway - $record->timecompleted;
    }

    /**
     * Returns whether it is time to take the course again after a record.
     *
     * @param \stdClass $record
     * @return bool
     */
    public function is_due(\stdClass $record): bool {
        return $record->timeexpires && $this->get_reset_time($record) <= $this->now;
    }

    /**
     * Returns whether a completion is history from before the plugin.
     *
     * @param int $time
     * @return bool
     */
    public function is_before_installation(int $time): bool {
        return $time < $this->timeinstalled;
    }

    /**
     * Returns the origin of a completion that is new to the ledger.
     *
     * The bridge writes midnight, so an earlier installation of this plugin may have written a completion at that time.
     *
     * @param int $time
     * @return string
     */
    public function guess_origin(int $time): string {
        return $this->is_before_installation($time) && $time === clock::add($time, '0 day') ? '' : 'lms';
    }
}
