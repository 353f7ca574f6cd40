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
 * The rows of the change feed: each user's statuses, history and removals. A changed row gets a new, higher id.
 *
 * Callers hold the lock, so the ids become visible in order.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class statuses {
    /** @var string The table of feed rows. */
    public const TABLE = 'local_esrbridge_status';

    /** @var int How long after a user's deletion the feed keeps their key, so that the bridge can still learn of it. */
    private const GONE_SECONDS = 30 * DAYSECS;

    /** @var array The columns that can change, with their empty values. */
    private const EMPTY_VALUES = [
        'status' => 'gone', 'timecompleted' => 0, 'timeexpires' => 0, 'timereset' => 0, 'origin' => '', 'timereplaced' => 0,
        'noticedms' => 0, 'basis' => '', 'timeuncounted' => 0, 'uncountedbasis' => '',
    ];

    /**
     * Compares users, who are given by id, and replaces their rows that differ.
     *
     * @param array $users
     */
    public static function update(array $users): void {
        global $DB;
        $desired = self::describe_users($users);
        $oldids = $unchanged = [];
        foreach ($DB->get_records_list(self::TABLE, 'userid', array_keys($users)) as $old) {
            $old = self::follow_idnumber((array) $old);
            $user = $users[$old['userid']];
            $haslostkey = $old['personkey'] !== $user->personkey;
            if ($old['status'] === 'removed' && $haslostkey && !$user->deleted) {
                continue; // A removal under an earlier key stays until the user has that key again.
            }
            if ($old['status'] === 'gone' && $user->deleted && $user->timemodified < time() - self::GONE_SECONDS) {
                $oldids[] = $old['id'];
                continue;
            }
            if (!self::is_dated($old) || ($old['status'] === 'history' && $haslostkey)) {
                $gone = array_diff_key($old, self::EMPTY_VALUES, ['id' => 0]) + self::EMPTY_VALUES;
                $desired += [self::identify($gone) => $gone];
            }
            $key = self::identify($old);
            if (isset($desired[$key]) && !array_diff_assoc($desired[$key], $old)) {
                $unchanged[$key] = true;
            } else {
                $oldids[] = $old['id'];
            }
        }
        self::replace_rows($oldids, array_diff_key($desired, $unchanged));
    }

    /**
     * Reports a user's days as removed for a key that they had, except those that the key's present user has too.
     *
     * What the bridge wrote is left out, because it may be the person's own training from their previous account.
     *
     * @param int $userid
     * @param string $key
     */
    public static function retract(int $userid, string $key): void {
        global $DB;
        $ownerid = (int) (people::by_key([$key])[$key]->id ?? 0);
        $ledgers = comparison::run(array_unique(array_filter([$userid, $ownerid])));
        $reported = $newrows = [];
        foreach ($DB->get_records(self::TABLE, ['userid' => $userid, 'personkey' => $key]) as $row) {
            $reported[self::identify((array) $row)] = array_diff_key((array) $row, ['id' => 0]);
        }
        foreach (array_filter($reported, fn($row) => $row['status'] === 'gone') as $gone) {
            $owned = ($ledgers[$ownerid][$gone['courseid']] ?? null)?->get_present() ?? [];
            $records = array_diff_key($ledgers[$userid][$gone['courseid']]->records ?? [], $owned);
            foreach (array_filter($records, fn($record) => $record->origin !== 'bridge') as $record) {
                $row = array_merge($gone, self::describe_record('removed', $record), ['noticedms' => clock::milliseconds()]);
                $newrows[self::identify($row)] = $row;
            }
        }
        self::replace_rows([], array_diff_key($newrows, $reported));
    }

    /**
     * Gives a removal the present ID number in place. As a new row, it would be reported as if it had happened again.
     *
     * @param array $row
     * @return array
     */
    private static function follow_idnumber(array $row): array {
        global $DB;
        $course = $row['status'] === 'removed' ? courses::load()[$row['courseid']] ?? null : null;
        if ($course && $course->idnumber !== $row['courseidnumber']) {
            $DB->set_field(self::TABLE, 'courseidnumber', $course->idnumber, ['id' => $row['id']]);
            $row['courseidnumber'] = $course->idnumber;
        }
        return $row;
    }

    /**
     * Returns the rows that users should have, by their identity.
     *
     * @param array $users
     * @return array
     */
    private static function describe_users(array $users): array {
        $userids = array_keys(array_filter($users, fn($user) => !$user->deleted && $user->personkey !== ''));
        $ledgers = comparison::run($userids);
        $enrolled = enrolments::load($userids);
        $courses = courses::load();
        $rows = [];
        foreach ($userids as $userid) {
            foreach (array_intersect_key($courses, ($ledgers[$userid] ?? []) + ($enrolled[$userid] ?? [])) as $course) {
                $names = [
                    'userid' => $userid, 'courseid' => $course->id,
                    'personkey' => $users[$userid]->personkey, 'courseidnumber' => $course->idnumber,
                ];
                $ledger = $ledgers[$userid][$course->id] ?? new ledger($userid, $course);
                $isenrolled = isset($enrolled[$userid][$course->id]) && $course->enablecompletion;
                foreach (self::describe_ledger($ledger, $isenrolled) as $values) {
                    $row = $names + array_merge(self::EMPTY_VALUES, $values);
                    $rows[self::identify($row)] = $row;
                }
            }
        }
        return $rows;
    }

    /**
     * Yields the values of one user's rows in one course. Only an enrolled user has a status.
     *
     * @param ledger $ledger
     * @param bool $isenrolled
     * @return \Generator
     */
    private static function describe_ledger(ledger $ledger, bool $isenrolled): \Generator {
        $leading = $ledger->get_leading();
        $isvalid = $isenrolled && $leading && !$ledger->get_rules()->has_expired($leading);
        $work = $ledger->get_uncounted();
        $uncounted = $work ? ['timeuncounted' => $work->time, 'uncountedbasis' => basis::get_uncounted($work->basis)] : [];
        if ($isvalid) {
            $status = $ledger->get_current() || ($ledger->timeshown && $ledger->choose_valid()) ? 'certified' : 'window-open';
            $timereset = $ledger->get_rules()->get_reset_time($leading);
            yield self::describe_record($status, $leading) + ['timereset' => $timereset] + $uncounted;
        } else if ($isenrolled) {
            yield ['status' => $leading ? 'expired' : 'assigned'] + $uncounted;
        }
        foreach ($ledger->records as $record) {
            if (!$isvalid || $record !== $leading) {
                yield self::describe_record(ledger::is_present($record) ? 'history' : 'removed', $record);
            }
        }
    }

    /**
     * Returns the values of a record's row.
     *
     * @param string $status
     * @param \stdClass $record
     * @return array
     */
    private static function describe_record(string $status, \stdClass $record): array {
        $values = [
            'status' => $status,
            'timecompleted' => $record->timecompleted,
            'origin' => $record->origin,
            'timereplaced' => $record->timereplaced,
        ];
        if ($status === 'removed') {
            return $values + ['noticedms' => $record->noticedms];
        }
        return $values + ['timeexpires' => $record->timeexpires, 'basis' => basis::get_reported($record->basis)];
    }

    /**
     * Deletes rows by id and inserts others.
     *
     * @param array $oldids
     * @param array $newrows
     */
    private static function replace_rows(array $oldids, array $newrows): void {
        global $DB;
        if ($oldids || $newrows) {
            writes::run_atomically(function () use ($DB, $oldids, $newrows): void {
                foreach (array_chunk($oldids, 1000) as $ids) {
                    $DB->delete_records_list(self::TABLE, 'id', $ids);
                }
                $DB->insert_records(self::TABLE, $newrows);
                cursor::create_token();
            });
        }
    }

    /**
     * Returns whether a row is about one day, rather than the user's status.
     *
     * @param array $row
     * @return bool
     */
    private static function is_dated(array $row): bool {
        return $row['status'] === 'history' || $row['status'] === 'removed';
    }

    /**
     * Returns a text that is the same for all versions of a row.
     *
     * @param array $row
     * @return string
     */
    private static function identify(array $row): string {
        $dated = self::is_dated($row) ? "{$row['status']} {$row['timecompleted']}" : '';
        return "{$row['userid']}\0{$row['courseid']}\0{$row['personkey']}\0{$row['courseidnumber']}\0$dated";
    }
}
