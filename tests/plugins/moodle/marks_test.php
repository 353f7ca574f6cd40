<?php

namespace local_esrbridge;

define('GRADE_HISTORY_INSERT', 1);
define('GRADE_HISTORY_UPDATE', 2);
define('GRADE_HISTORY_DELETE', 3);

/**
 * How the grade history dates a mark. The simulator has no such history.
 */
final class marks_test extends \PHPUnit\Framework\TestCase {
    private const THEN = 1000;
    private const NOW = 2000;
    private const GRADE = [
        'id' => 7, 'finalgrade' => 80, 'grademax' => 100, 'isentered' => 1,
        'timecreated' => null, 'timemodified' => self::NOW, 'timeassessed' => null,
    ];
    private const VERSION = [
        'oldid' => 7, 'action' => GRADE_HISTORY_UPDATE, 'source' => 'gradebook', 'finalgrade' => 80, 'rawgrademax' => 100,
        'timemodified' => self::NOW,
    ];

    /** @dataProvider histories */
    public function test_history(array $history, int $time, string $basis = 'mark', array $grade = []): void {
        $class = new \ReflectionClass(marks::class);
        $marks = $class->newInstanceWithoutConstructor();
        $versions = array_map(fn($version) => (object) ($version + self::VERSION), array_reverse($history));
        $class->getProperty('grades')->setValue($marks, [[(object) ($grade + self::GRADE)]]);
        $class->getProperty('history')->setValue($marks, [self::GRADE['id'] => $versions]);

        [$result] = $marks->list_results(0, 0);

        $this->assertSame([$time, $basis], [$result->time, $result->basis]);
    }

    public static function histories(): array {
        $saved = [];
        $inserted = ['action' => GRADE_HISTORY_INSERT];
        $entered = ['timemodified' => self::THEN] + $inserted;
        $empty = ['finalgrade' => null];
        $deleted = [['oldid' => 6] + $entered, ['oldid' => 6, 'action' => GRADE_HISTORY_DELETE]];
        return [
            'commented on' => [[$entered, $saved], self::THEN],
            'another mark' => [[['finalgrade' => 70] + $entered, $saved], self::NOW],
            'rescaled' => [[['finalgrade' => 8, 'rawgrademax' => 10] + $entered, $saved], self::THEN],
            'other full marks' => [[['rawgrademax' => 90] + $entered, $saved], self::THEN],
            'cleared and entered again' => [[$entered, $empty, $saved], self::NOW],
            'entered in an empty grade' => [[$empty + $entered, $saved], self::NOW],
            'deleted and entered again' => [[...$deleted, $inserted], self::NOW],
            'recovered in a new row' => [[...$deleted, $inserted], self::THEN, 'mark', ['timecreated' => self::NOW]],
            'recovered in an empty grade' => [[...$deleted, $empty + $inserted, ['source' => 'userdelete']], self::THEN],
            'sent again by its assignment' => [[...$deleted, $inserted], self::THEN, 'mark', ['timeassessed' => self::THEN]],
            'assessed again after a reset' => [[$entered, $saved], self::NOW, 'mark', ['timeassessed' => self::NOW]],
            'history cut short' => [[$saved], self::NOW, 'unknown'],
            'no history' => [[], self::NOW, 'unknown'],
            'restored without history' => [[['source' => 'restore'] + $inserted], self::NOW, 'unknown'],
        ];
    }
}
