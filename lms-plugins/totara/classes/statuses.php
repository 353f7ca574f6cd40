<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * The rows of the change feed: each user's current statuses, history and removals. A changed row gets a new, higher id.
 */
final class statuses {

    const TABLE = 'local_esrbridge_standing';

    /** Totara's status of a completed certification. */
    const STATUS_COMPLETED = 3;

    /** How long after a user's deletion the feed keeps their key, so that the bridge can still learn of it. */
    const GONE_SECONDS = 30 * DAYSECS;

    /** The columns that can change, with their empty values. */
    const EMPTY_VALUES = [
        'status' => 'gone', 'timecompleted' => 0, 'timeexpires' => 0, 'timewindowopens' => 0, 'origin' => null,
        'timereplaced' => 0, 'noticedms' => 0, 'basis' => null,
    ];

    /**
     * Replaces the users' rows that differ from their records and days, which are by user id and certification id.
     */
    public static function update(array $users, array $programs, array $records, array $days): void {
        global $DB;
        $desired = [];
        foreach ($days as $userid => $certifications) {
            foreach ($certifications as $certifid => $certificationdays) {
                $names = [
                    'userid' => $userid, 'certifid' => $certifid,
                    'useridnumber' => $users[$userid]->personkey,
                    'certifidnumber' => (string) $programs[$certifid]->idnumber,
                ];
                if ($names['useridnumber'] === '' || $names['certifidnumber'] === '') {
                    continue;
                }
                foreach (self::describe($records[$userid][$certifid] ?? [], $certificationdays) as $values) {
                    $row = $names + array_merge(self::EMPTY_VALUES, $values);
                    $desired[self::identify($row)] = $row;
                }
            }
        }
        $oldids = $unchanged = [];
        foreach ($DB->get_recordset_list(self::TABLE, 'userid', array_keys($users)) as $old) {
            $old = self::follow_idnumber((array) $old, (string) ($programs[$old->certifid]->idnumber ?? ''));
            $key = self::identify($old);
            $user = $users[$old['userid']];
            $haslostkey = $old['useridnumber'] !== $user->personkey;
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
            if (isset($desired[$key]) && !array_diff_assoc($desired[$key], $old)) {
                $unchanged[$key] = true;
            } else {
                $oldids[] = $old['id'];
            }
        }
        $newrows = array_diff_key($desired, $unchanged);
        if ($oldids || $newrows) {
            comparison::replace_rows(self::TABLE, $oldids, $newrows);
            cursor::create_token();
        }
    }

    /**
     * Reports a user's days as removed for a key that they had, except those that the key's present user has too.
     *
     * What the bridge wrote is left out, because it may be the person's own training from their previous account.
     *
     * @param array $days the user's days, by certification id and day
     */
    public static function retract(int $userid, string $key, array $days): void {
        global $DB;
        $owner = people::by_key([$key])[$key] ?? null;
        $owned = $owner ? comparison::run([$owner->id])[$owner->id] ?? [] : [];
        $reported = $newrows = [];
        foreach ($DB->get_records(self::TABLE, ['userid' => $userid, 'useridnumber' => $key]) as $row) {
            $reported[self::identify((array) $row)] = (array) $row;
        }
        foreach ($reported as $gone) {
            foreach ($gone['status'] === 'gone' ? $days[$gone['certifid']] ?? [] : [] as $date => $day) {
                $row = array_merge(array_diff_key($gone, ['id' => 0]), self::describe_removal($day));
                $row['noticedms'] = clock::milliseconds();
                $isowned = ($owned[$gone['certifid']][$date]->state ?? '') === days::PRESENT;
                if (!$isowned && $day->origin !== 'bridge' && !isset($reported[self::identify($row)])) {
                    $newrows[] = $row;
                }
            }
        }
        if ($newrows) {
            comparison::replace_rows(self::TABLE, [], $newrows);
            cursor::create_token();
        }
    }

    /**
     * Gives a removal the present ID number in place. As a new row, it would be reported as if it had happened again.
     */
    private static function follow_idnumber(array $row, string $idnumber): array {
        global $DB;
        if ($row['status'] === 'removed' && $idnumber !== '' && $idnumber !== $row['certifidnumber']) {
            $DB->set_field(self::TABLE, 'certifidnumber', $idnumber, ['id' => $row['id']]);
            $row['certifidnumber'] = $idnumber;
        }
        return $row;
    }

    /**
     * Yields the values of one user's rows in one certification. Of several expiry dates in the history, the last counts.
     */
    private static function describe(array $records, array $days): \Generator {
        foreach ($records as $row) {
            $day = $days[clock::day($row->timecompleted)] ?? null;
            yield [
                'status' => $row->iscurrent ? self::name_status($row) : 'history',
                'timecompleted' => $row->timecompleted,
                'timeexpires' => days::calculate_expiry($row, $day),
                'timewindowopens' => $row->iscurrent ? $row->timewindowopens : 0,
                'origin' => $day->origin ?? null,
                'timereplaced' => $day->timereplaced ?? 0,
                'basis' => $day->basis ?? null,
            ];
        }
        foreach ($days as $day) {
            // The bridge must remember rejected prior learning, because an operator may yet approve it.
            $isrejected = $day->state === days::WITHDRAWN && $day->basis === basis::PRIOR_LEARNING;
            if ($day->state !== days::PRESENT && !$isrejected) {
                yield self::describe_removal($day);
            }
        }
    }

    private static function describe_removal(\stdClass $day): array {
        return [
            'status' => 'removed',
            'timecompleted' => $day->timecompleted,
            'origin' => $day->origin,
            'timereplaced' => $day->timereplaced,
            'noticedms' => $day->noticedms,
        ];
    }

    private static function name_status(\stdClass $current): string {
        $renewals = [days::RENEWAL_DUE => 'window-open', days::RENEWAL_EXPIRED => 'expired'];
        return $renewals[(int) $current->renewalstatus] ?? ($current->status == self::STATUS_COMPLETED ? 'certified' : 'assigned');
    }

    private static function is_dated(array $row): bool {
        return $row['status'] === 'history' || $row['status'] === 'removed';
    }

    private static function identify(array $row): string {
        $dated = self::is_dated($row) ? "{$row['status']} {$row['timecompleted']}" : '';
        return "{$row['userid']}\0{$row['certifid']}\0{$row['useridnumber']}\0{$row['certifidnumber']}\0$dated";
    }
}
