<?php

namespace local_esrbridge;

/**
 * Which courses a certification rests on.
 */
final class course_sets_test extends \PHPUnit\Framework\TestCase {
    private const TYPES = ['all' => 1, 'any' => 2, 'two' => 3, 'optional' => 4];
    private const OPERATORS = ['' => 0, 'then' => 1, 'or' => 2, 'and' => 3];

    /**
     * @dataProvider paths
     */
    public function test_basis(string $path, ?basis $expected): void {
        $courses = [
            'quiz' => new basis('attempt', 1), 'waived' => new basis('prior-learning', 2), 'class' => new basis('attendance', 3),
        ];
        preg_match_all('/(\w+)\((.*?)\) ?(\w*)/', $path, $matches, PREG_SET_ORDER);
        $sets = array_map(fn($match) => (object) [
            'completiontype' => self::TYPES[$match[1]], 'courseids' => explode(' ', $match[2]),
            'nextsetoperator' => self::OPERATORS[$match[3]], 'mincourses' => 2, 'coursesumfieldtotal' => 0,
        ], $matches);
        $this->assertEquals($expected, (new course_sets($sets))->find_basis($courses));
    }

    public static function paths(): array {
        return [
            ['all(quiz class)', new basis('attendance', 3)],
            ['all(waived class)', new basis('prior-learning', 3)],
            ['all(quiz undone)', null],
            ['any(waived quiz)', new basis('attempt', 1)],
            ['two(waived quiz class)', new basis('attendance', 3)],
            ['two(waived quiz undone)', new basis('prior-learning', 2)],
            ['all(quiz) then optional(waived class)', new basis('attempt', 1)],
            ['optional(class)', new basis('unknown')],
            ['all(waived) then all(undone) or all(class)', new basis('prior-learning', 3)],
            ['all(waived) and all(class) or all(quiz)', new basis('attempt', 1)],
            ['all(waived) or all(quiz) and all(undone)', new basis('prior-learning', 2)],
        ];
    }
}
