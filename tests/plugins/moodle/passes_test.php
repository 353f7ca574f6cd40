<?php

namespace local_esrbridge;

/**
 * Which SCORM attempts are passes. The simulator has no SCORM packages, so these cases are not in a shared table.
 */
final class passes_test extends \PHPUnit\Framework\TestCase {
    private const SETTINGS = [
        'completionstatusrequired' => 6, 'completionscorerequired' => null, 'completionstatusallscos' => 0,
        'grademethod' => 1, 'gradepass' => 0, 'scoes' => 2,
    ];

    /** @dataProvider scorm_cases */
    public function test_scorm(array $settings, array $values, bool $expected): void {
        $name = fn($value) => array_combine(['scoid', 'element', 'value'], $value);
        $rows = array_map(fn($value) => (object) ($name($value) + $settings + self::SETTINGS), $values);
        $this->assertSame($expected, cases::call_private(passes::class, 'is_scorm_pass', $rows));
    }

    public static function scorm_cases(): array {
        [$completed, $score] = [[1, 'cmi.core.lesson_status', 'completed'], [1, 'cmi.core.score.raw', '70']];
        return [
            'completed' => [[], [$completed], true],
            'only begun' => [[], [[1, 'cmi.core.lesson_status', 'incomplete']], false],
            'completed, where a pass is required' => [['completionstatusrequired' => 2], [$completed], false],
            'completed but failed' => [[], [[1, 'cmi.completion_status', 'completed'], [1, 'cmi.success_status', 'failed']], false],
            'at the required score' => [['completionscorerequired' => 70], [$completed, $score], true],
            'below the required score' => [['completionscorerequired' => 80], [$completed, $score], false],
            'below the pass mark' => [['gradepass' => 80], [$completed, $score], false],
            'one of two parts, where all are required' => [['completionstatusallscos' => 1], [$completed], false],
            'both parts' => [['completionstatusallscos' => 1], [$completed, [2, 'cmi.core.lesson_status', 'passed']], true],
        ];
    }
}
