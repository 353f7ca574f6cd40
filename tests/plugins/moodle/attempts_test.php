<?php

namespace local_esrbridge;

/**
 * What SCORM's and Face-to-face's rows say. The simulator has simpler ones, so these cases are not in a shared table.
 */
final class attempts_test extends \PHPUnit\Framework\TestCase {
    private const SETTINGS = [
        'completionstatusrequired' => 6, 'completionscorerequired' => null, 'completionstatusallscos' => 0,
        'grademethod' => 1, 'maxgrade' => 100, 'scoes' => 2,
    ];

    /** @dataProvider scorm_cases */
    public function test_scorm(array $settings, array $values, ?float $expected): void {
        $name = fn($value) => array_combine(['scoid', 'element', 'value'], $value);
        $rows = array_map(fn($value) => (object) ($name($value) + $settings + self::SETTINGS), $values);
        $this->assertSame($expected, cases::call_private(attempts::class, 'score_scorm', $rows));
    }

    public static function scorm_cases(): array {
        [$completed, $score] = [[1, 'cmi.core.lesson_status', 'completed'], [1, 'cmi.core.score.raw', '70']];
        return [
            'completed' => [[], [$completed], 0.0],
            'only begun' => [[], [[1, 'cmi.core.lesson_status', 'incomplete']], null],
            'completed, where a pass is required' => [['completionstatusrequired' => 2], [$completed], null],
            'completed but failed' => [[], [[1, 'cmi.completion_status', 'completed'], [1, 'cmi.success_status', 'failed']], null],
            'at the required score' => [['completionscorerequired' => 70], [$completed, $score], 0.7],
            'below the required score' => [['completionscorerequired' => 80], [$completed, $score], null],
            'graded by its parts' => [['grademethod' => 0], [$completed, $score], 1.0],
            'one of two parts, where all are required' => [['completionstatusallscos' => 1], [$completed], null],
            'both parts' => [['completionstatusallscos' => 1], [$completed, [2, 'cmi.core.lesson_status', 'passed']], 0.0],
        ];
    }

    /** @dataProvider booking_cases */
    public function test_booking(array $dates, array $markings, ?array $expected): void {
        $entries = [];
        foreach ($markings as $day => $status) {
            foreach ($dates as $date) {
                $entries[] = (object) [
                    'statuscode' => $status, 'superceded' => $day !== array_key_last($markings),
                    'timecreated' => cases::parse_time($day), 'timestart' => cases::parse_time($date),
                ];
            }
        }
        $result = cases::call_private(attempts::class, 'describe_booking', $entries);
        $this->assertSame($expected, $result ? [clock::day($result->time), $result->basis, $result->score] : null);
    }

    public static function booking_cases(): array {
        [$day, $next, $later] = ['2026-05-01', '2026-05-02', '2027-05-01'];
        return [
            'marked late' => [[$day], [$later => 100], [$day, 'attendance', 1.0]],
            'a class of two days' => [[$day, $next], [$next => 100], [$next, 'attendance', 1.0]],
            'without a date, and saved again' => [[''], [$day => 100, $later => 100], [$day, 'attendance', 1.0]],
            'a session reused the next year' => [[$later], [$day => 100, $later => 100], null],
            'partly attended' => [[$day], [$day => 90], [$day, 'attendance', null]],
            'absent' => [[$day], [$day => 80], [$day, 'absence', 1.0]],
            'corrected to absent' => [[$day], [$day => 100, $next => 80], [$day, 'revoked', 1.0]],
        ];
    }
}
