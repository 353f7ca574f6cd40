<?php

namespace local_esrbridge;

/**
 * On which nights a learner is reminded, in days before the last valid day.
 */
final class reminder_rule_test extends \PHPUnit\Framework\TestCase {
    private const EXPIRY = '2027-04-20';

    /** @dataProvider cases */
    public function test_nights(array $expected, int $renewaldays, array $nights, array $others = [0], int $months = 12): void {
        $records = array_map(fn($days) => self::create_record($days, $months), $others);
        $sent = [];
        $timelastrun = self::get_time($nights[0]) - 1;
        foreach ($nights as $night) {
            $now = self::get_time($night) + 600;
            $rule = new reminder_rule(new ledger_rules($now, $renewaldays, 0), $timelastrun, $now);
            if (array_filter($records, $rule->needs_message(...))) {
                $sent[] = $night;
                array_map(fn($record) => $record->timenotified = $now, array_filter($records, $rule->is_listed(...)));
            }
            $timelastrun = $now;
        }
        $this->assertSame($expected, $sent);
    }

    public function test_a_course_that_needs_only_a_view_is_not_named_before_a_view_counts(): void {
        $record = self::create_record(0, 12);
        $record->progress = '{"needsonlylooks":true}';
        $create = fn($now) => new reminder_rule(new ledger_rules($now, 60, 0), 0, $now);
        $this->assertFalse($create(self::get_time(60))->is_listed($record));
        $this->assertTrue($create(self::get_time(59))->is_listed($record));
    }

    public static function cases(): array {
        $always = range(100, -30);
        return [
            'a new site' => [[59, 30, 7], 60, $always],
            'no renewal days' => [[30, 7], 0, $always],
            'renewal days close to another reminder' => [[34, 7], 35, $always],
            'courses of one fortnight' => [[59, 30, 7], 60, $always, [0, 1, 2, 5, 13]],
            'live during the renewal days' => [[30, 7], 60, range(45, -30)],
            'live after the expiry' => [[], 60, range(-2, -30)],
            'cron stopped for a week' => [[55, 30, 7], 60, [...range(100, 63), ...range(55, 0)]],
            'valid for one month' => [[14], 60, range(30, -30), [0], 1],
        ];
    }

    private static function get_time(int $daysbefore): int {
        return clock::add(clock::midnight(self::EXPIRY), -$daysbefore . ' day');
    }

    private static function create_record(int $dayslater, int $months): \stdClass {
        $expiry = self::get_time(-$dayslater);
        return (object) ['timecompleted' => clock::add($expiry, "-$months month"), 'timeexpires' => $expiry, 'timenotified' => 0];
    }
}
