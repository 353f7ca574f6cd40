<?php

namespace local_esrbridge;

/**
 * Which days were recorded, edited, removed or have lapsed, and what the feed then reports.
 *
 * The class reads the real time, so the table's expiries are long past or far ahead. It queries the database for an edit
 * outside the history, so the table has no such case.
 */
final class days_test extends \PHPUnit\Framework\TestCase {
    /** Totara's status and renewalstatus. */
    private const STATUSES = ['assigned' => [1, 0], 'certified' => [3, 0], 'window-open' => [3, 1], 'expired' => [4, 2]];

    private const CURRENT_ID = 1;

    /**
     * Expects each day's state, origin, expiry and the day that it replaces.
     *
     * @dataProvider update_cases
     */
    public function test_update(array $case): void {
        $actual = array_map(fn($day) => [
            $day->state, $day->origin, cases::format_time($day->timeexpires), clock::day($day->timereplaced),
        ], self::update_days($case));
        ksort($actual);
        $this->assertSame($case['expected'], $actual);
    }

    public static function update_cases(): array {
        return cases::load('totara_days', 'update');
    }

    /**
     * Expects each feed row's status, completion, expiry and origin, sorted.
     *
     * @dataProvider statuses_cases
     */
    public function test_statuses(array $case): void {
        $actual = [];
        foreach (cases::call_private(statuses::class, 'describe', self::create_rows($case), self::update_days($case)) as $row) {
            $times = array_map(cases::format_time(...), [$row['timecompleted'], $row['timeexpires'] ?? 0]);
            $actual[] = [$row['status'], ...$times, $row['origin'] ?? ''];
        }
        sort($actual);
        $this->assertSame($case['expected'], $actual);
    }

    public static function statuses_cases(): array {
        return cases::load('totara_days', 'statuses');
    }

    public function test_extension_that_esr_was_given_stays_and_does_not_grow(): void {
        $row = (object) ['timeexpires' => 300, 'baselinetimeexpires' => 100];
        $expire = fn($given) => days::calculate_expiry($row, (object) (['timeextended' => $given] + days::DEFAULTS));
        $this->assertSame([100, 200, 300], array_map($expire, [0, 200, 400]));
    }

    private static function update_days(array $case): array {
        $stored = array_map(fn($day) => (object) ([
            'state' => $day['state'],
            'origin' => $day['origin'],
            'timecompleted' => cases::parse_time($day['completed']),
            'timeexpires' => cases::parse_time($day['expires']),
            'timereplaced' => cases::parse_time($day['replaces']),
            'currentid' => $day['is_current'] ? self::CURRENT_ID : 0,
            'historyid' => $day['history_id'],
            'windowopen' => (int) $day['window_open'],
            'noticedms' => cases::parse_time($day['noticed']) * 1000,
        ] + days::DEFAULTS), $case['stored']);
        $days = new days(1, (object) ['id' => 1, 'certifid' => 1], $stored, cases::parse_time($case['purged']));
        return $days->update(self::create_rows($case), $case['bridge_change'] ? (object) ['day' => $case['bridge_change']] : null);
    }

    private static function create_rows(array $case): array {
        return array_map(fn($row) => (object) [
            'id' => $row['history_id'] ?: self::CURRENT_ID,
            'iscurrent' => (int) !$row['history_id'],
            'status' => self::STATUSES[$row['status']][0],
            'renewalstatus' => self::STATUSES[$row['status']][1],
            'timecompleted' => cases::parse_time($row['completed']),
            'timeexpires' => cases::parse_time($row['expires']),
            'baselinetimeexpires' => cases::parse_time($row['baseline']),
            'timewindowopens' => 0,
        ], $case['rows']);
    }
}
