<?php

namespace local_esrbridge;

/**
 * The clock of either plugin.
 */
final class clock_test extends \PHPUnit\Framework\TestCase {
    /** @dataProvider midnight_cases */
    public function test_midnight(array $case): void {
        $this->assertSame($case['expected'], clock::midnight($case['day']));
    }

    public static function midnight_cases(): array {
        return cases::load('clock', 'midnight');
    }

    /** @dataProvider timestamp_cases */
    public function test_timestamp(array $case): void {
        $actual = ['day' => clock::day($case['time']), 'timestamp' => clock::timestamp($case['time'])];
        $this->assertSame($case['expected'], $actual);
    }

    public static function timestamp_cases(): array {
        return cases::load('clock', 'timestamp');
    }
}
