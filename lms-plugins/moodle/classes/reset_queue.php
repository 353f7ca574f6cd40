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
 * Decides which of the resets that are due may be done: only in managed accounts, and unusually many only once approved.
 *
 * A reset that waits leaves only by an approval, or by ceasing to be due.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class reset_queue {
    /** @var int The automatic limit is never lower. */
    private const MIN_LIMIT = 10;

    /** @var float The automatic limit as a share of the managed accounts' completions: a week's worth, if all are annual. */
    private const LIMIT_SHARE = 0.02;

    /** @var int Users in one page of the resets that wait. */
    private const USERS_PER_PAGE = 1000;

    /**
     * Returns how many resets may fall due in one night without approval.
     *
     * @param int|null $setting a setting to use instead of the site's
     * @return int
     */
    public static function get_limit(?int $setting = null): int {
        global $DB;
        $sql = "SELECT COUNT(1)
                  FROM {local_esrbridge_record} r
                  JOIN {local_esrbridge_link} l ON l.userid = r.userid AND l.managed = 1
                 WHERE r.state = 'current'";
        return ($setting ?? (int) get_config('local_esrbridge', 'resetlimit'))
            ?: max(self::MIN_LIMIT, (int) ($DB->count_records_sql($sql) * self::LIMIT_SHARE));
    }

    /**
     * Returns the resets that ledgers call for, by their identity. It leaves out what a manager has put back.
     *
     * @param ledger[] $ledgers
     * @return array rows of the table of resets, without a state
     */
    public static function list_due(array $ledgers): array {
        global $DB;
        $due = [];
        foreach ($ledgers as $ledger) {
            if ($record = $ledger->get_due()) {
                $row = ['userid' => $ledger->userid, 'courseid' => $ledger->course->id, 'timecompleted' => $record->timecompleted];
                $due[self::identify((object) $row)] = $row;
            }
        }
        [$in, $params] = $DB->get_in_or_equal(array_unique(array_column($due, 'userid')), onemptyitems: 0);
        return array_diff_key($due, $due ? self::select("state = 'kept' AND userid $in", $params) : []);
    }

    /**
     * Returns the resets that the next nightly task would find due for users, with the site's settings or others.
     *
     * @param array $userids
     * @param array|null $courses as courses::load() returns them
     * @param int|null $renewaldays
     * @return array as list_due() returns them
     */
    public static function list_upcoming(array $userids, ?array $courses = null, ?int $renewaldays = null): array {
        $rules = ledger::get_site_rules(clock::add(time(), '1 day'), $renewaldays);
        $due = [];
        foreach (array_chunk($userids, comparison::USERS_PER_BATCH) as $batch) {
            $due += self::list_due(comparison::preview($batch, $courses ?? courses::load(), $rules));
        }
        return $due;
    }

    /**
     * Returns those of the due resets that the plugin may do.
     *
     * @param array $due as list_due() returns them
     * @return array
     */
    public static function select_allowed(array $due): array {
        return resets::are_allowed() ? $due : [];
    }

    /**
     * Queues the night's resets, and returns those that may be done.
     *
     * @param array $due all that are due in managed accounts, as list_due() returns them
     * @return array
     */
    public static function admit(array $due): array {
        global $DB;
        $queued = self::select("state IN ('waiting', 'approved')");
        foreach (array_chunk(array_column(array_diff_key($queued, $due), 'id'), 1000) as $ids) {
            $DB->delete_records_list(resets::TABLE, 'id', $ids);
        }
        $new = array_diff_key($due, $queued);
        // Moodle completes some courses again by itself, and resetting the same record again needs no decision.
        $repeats = array_filter($new, fn($row) => $DB->record_exists(resets::TABLE, $row + ['state' => resets::DONE]));
        $new = array_diff_key($new, $repeats);
        self::insert($repeats, resets::APPROVED);
        self::insert($new, count($new) > self::get_limit() ? resets::WAITING : resets::APPROVED);
        return array_intersect_key($due, self::select("state = 'approved'"));
    }

    /**
     * Approves the resets that are due for users, because the bridge's plan listed them.
     *
     * @param array $userids
     */
    public static function approve_planned(array $userids): void {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($userids, onemptyitems: 0);
        $DB->delete_records_select(resets::TABLE, "state IN ('waiting', 'approved') AND userid $in", $params);
        self::insert(self::select_allowed(self::list_upcoming($userids)), resets::APPROVED);
    }

    /**
     * Returns the resets that wait for approval, by their identity.
     *
     * @return array
     */
    public static function list_waiting(): array {
        return self::select("state = 'waiting'");
    }

    /**
     * Returns the checksum by which an approval names the list that was shown.
     *
     * @param array $waiting the result of list_waiting()
     * @return string
     */
    public static function compute_checksum(array $waiting): string {
        return substr(hash('sha256', implode(',', array_keys($waiting))), 0, 12);
    }

    /**
     * Approves the resets that wait, and returns their number; 0 if they are not the ones that were shown.
     *
     * @param string $checksum
     * @return int
     */
    public static function approve_waiting(string $checksum): int {
        $waiting = self::list_waiting();
        return $checksum === self::compute_checksum($waiting) ? self::approve(array_column($waiting, 'id')) : 0;
    }

    /**
     * Returns a page of the resets that wait in a trust's accounts, as the bridge names them.
     *
     * @param string $prefix
     * @param int $cursor the last user id of the previous page
     * @return array
     */
    public static function list_waiting_page(string $prefix, int $cursor): array {
        [$where, $params] = people::prefix_condition($prefix);
        $where .= " AND u.deleted = 0 AND u.id > ?
                    AND u.id IN (SELECT userid FROM {local_esrbridge_reset} WHERE state = 'waiting')";
        $page = people::select($where, [...$params, $cursor], self::USERS_PER_PAGE);
        $users = array_filter($page, fn($user) => $user->personkey !== '' && str_starts_with($user->personkey, $prefix));
        return [
            'items' => array_values(self::describe_waiting($users)),
            'cursor' => (string) array_key_last($page),
            'more' => count($page) === self::USERS_PER_PAGE,
        ];
    }

    /**
     * Approves the resets that the bridge names, if they still wait, and returns their number.
     *
     * @param array $rows user (the key), course (its ID number) and completed
     * @return int
     */
    public static function approve_named(array $rows): int {
        $name = fn($row) => json_encode([$row['user'], $row['course'], $row['completed']]);
        $named = array_flip(array_map($name, $rows));
        $waiting = self::describe_waiting(array_filter(people::by_key(array_column($rows, 'user'))));
        return self::approve(array_keys(array_filter($waiting, fn($row) => isset($named[$name($row)]))));
    }

    /**
     * Approves resets, logs that, and returns their number.
     *
     * @param array $ids
     * @return int
     */
    private static function approve(array $ids): int {
        global $DB;
        foreach (array_chunk($ids, 1000) as $chunk) {
            [$in, $params] = $DB->get_in_or_equal($chunk);
            $DB->set_field_select(resets::TABLE, 'state', resets::APPROVED, "id $in", $params);
        }
        if ($ids) {
            event\resets_approved::create(['other' => ['count' => count($ids)]])->trigger();
        }
        return count($ids);
    }

    /**
     * Returns the user's key, the course's ID number and the day of each reset that waits for users, by its id.
     *
     * @param array $users
     * @return array
     */
    private static function describe_waiting(array $users): array {
        global $DB;
        $keys = array_column($users, 'personkey', 'id');
        $courses = courses::load();
        [$in, $params] = $DB->get_in_or_equal(array_keys($keys), onemptyitems: 0);
        $rows = [];
        foreach (self::select("state = 'waiting' AND userid $in", $params) as $reset) {
            if ($course = $courses[$reset->courseid] ?? null) {
                $day = clock::day($reset->timecompleted);
                $rows[$reset->id] = ['user' => $keys[$reset->userid], 'course' => $course->idnumber, 'completed' => $day];
            }
        }
        return $rows;
    }

    /**
     * Returns resets without their content, by their identity.
     *
     * @param string $where
     * @param array $params
     * @return array
     */
    private static function select(string $where, array $params = []): array {
        global $DB;
        $rows = $DB->get_records_select(resets::TABLE, $where, $params, 'courseid, userid', 'id, userid, courseid, timecompleted');
        return array_combine(array_map(self::identify(...), $rows), $rows);
    }

    /**
     * Queues resets.
     *
     * @param array $due
     * @param string $state
     */
    private static function insert(array $due, string $state): void {
        global $DB;
        $values = ['state' => $state, 'timecreated' => time(), 'content' => '[]'];
        $DB->insert_records(resets::TABLE, array_map(fn($row) => $row + $values, $due));
    }

    /**
     * Returns a text that is the same for all resets of one record.
     *
     * @param \stdClass $row
     * @return string
     */
    private static function identify(\stdClass $row): string {
        return "$row->courseid $row->userid $row->timecompleted";
    }
}
