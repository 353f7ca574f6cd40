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
 * Runs the plugin's writes one at a time, so that a retry after a timeout finds what the first call wrote.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class writes {
    /** @var int Shorter than the bridge's default timeout. */
    private const LOCK_WAIT_SECONDS = 20;

    /** @var bool Whether this process is inside run_locked(). */
    private static bool $isrunning = false;

    /**
     * Runs a function under the plugin's lock. Throws "locktimeout" if the lock stays taken.
     *
     * @param callable $function
     * @param int $waitseconds
     * @return mixed
     */
    public static function run_locked(callable $function, int $waitseconds = self::LOCK_WAIT_SECONDS): mixed {
        $lock = self::take_lock($waitseconds);
        if (!$lock) {
            throw new \moodle_exception('locktimeout');
        }
        self::$isrunning = true;
        try {
            return $function();
        } finally {
            self::$isrunning = false;
            $lock->release();
        }
    }

    /**
     * Returns whether this process holds the lock, so that a change is the plugin's own.
     *
     * @return bool
     */
    public static function is_running(): bool {
        return self::$isrunning;
    }

    /**
     * Returns the plugin's lock for the caller to release, or false if it stays taken.
     *
     * @param int $waitseconds
     * @return \core\lock\lock|false
     */
    public static function take_lock(int $waitseconds): \core\lock\lock|false {
        return \core\lock\lock_config::get_lock_factory('local_esrbridge')->get_lock('write', $waitseconds);
    }

    /**
     * Runs a function in a database transaction.
     *
     * @param callable $function
     * @return mixed
     */
    public static function run_atomically(callable $function): mixed {
        global $DB;
        $transaction = $DB->start_delegated_transaction();
        try {
            $result = $function();
            $transaction->allow_commit();
            return $result;
        } catch (\Throwable $error) {
            $transaction->rollback($error);
            throw $error;
        }
    }

    /**
     * Writes one row of a call atomically. A row that fails is refused, and does not stop the others.
     *
     * @param callable $function returns the row's outcome
     * @return array
     */
    public static function run_row(callable $function): array {
        try {
            return self::run_atomically($function);
        } catch (\Throwable $error) {
            // The message may contain personal data.
            debugging(get_class($error) . " in {$error->getFile()}, line {$error->getLine()}", DEBUG_NORMAL);
            return self::refuse('write-failed');
        }
    }

    /**
     * Returns the outcome of a row that was not refused.
     *
     * @param string $outcome
     * @return array
     */
    public static function outcome(string $outcome): array {
        return ['outcome' => $outcome, 'code' => ''];
    }

    /**
     * Returns the outcome of a refused row.
     *
     * @param string $code
     * @return array
     */
    public static function refuse(string $code): array {
        return ['outcome' => 'refused', 'code' => $code];
    }
}
