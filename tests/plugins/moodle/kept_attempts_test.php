<?php

namespace local_esrbridge;

/**
 * Which of an activity's rows a reset leaves. Times from 100 on are recent, and a row's id is its position.
 */
final class kept_attempts_test extends \PHPUnit\Framework\TestCase {
    private const COLUMNS = [
        'quiz_attempts' => ['attempt', 'timestart', 'state', 'sumgrades'],
        'scorm_attempt' => ['attempt'],
        'scorm_scoes_value' => ['attemptid', 'timemodified', 'value'],
        'h5pactivity_attempts' => ['attempt', 'timecreated', 'completion'],
        'xapi_states' => ['timemodified'],
        'lesson_attempts' => ['timeseen', 'useranswer'],
        'lesson_timer' => ['lessontime', 'completed'],
        'lesson_grades' => ['completed'],
        'assign_submission' => ['attemptnumber', 'timemodified', 'status'],
        'assign_grades' => ['attemptnumber', 'timecreated', 'timemodified'],
        'assign_user_flags' => ['workflowstate'],
    ];

    /**
     * @dataProvider quiz_cases
     * @dataProvider package_cases
     * @dataProvider lesson_cases
     * @dataProvider assignment_cases
     */
    public function test_reset(array $values, array $expected, int $timepassed = 0): void {
        $kept = kept_attempts::choose_for_reset(self::create_tables($values), fn($time) => $time >= 100, $timepassed);
        $this->assertEquals($expected, array_map('array_keys', $kept->rows));
    }

    public static function quiz_cases(): array {
        $quiz = fn(...$later) => ['quiz_attempts' => [[1, 10, 'finished', 1], ...$later]];
        return [
            'open' => [$quiz([2, 100, 'inprogress', null]), ['quiz_attempts' => [1]]],
            'open for too long' => [$quiz([2, 99, 'inprogress', null]), []],
            'with an unmarked essay' => [$quiz([2, 100, 'finished', null]), ['quiz_attempts' => [1]]],
            'abandoned' => [$quiz([2, 100, 'abandoned', null]), []],
            'failed and then passed' => [$quiz([2, 100, 'finished', 0], [3, 110, 'finished', 1]), ['quiz_attempts' => [2]], 110],
        ];
    }

    public static function package_cases(): array {
        $scorm = fn(...$tracks) => ['scorm_attempt' => [[1], [2]], 'scorm_scoes_value' => [[0, 10, 'passed'], ...$tracks]];
        $h5p = fn($attempt, $saved) => ['h5pactivity_attempts' => [[1, 10, 1], $attempt], 'xapi_states' => [[$saved]]];
        return [
            'SCORM half done' => [$scorm([1, 100, 'incomplete']), ['scorm_attempt' => [1], 'scorm_scoes_value' => [1]]],
            'SCORM failed' => [$scorm([1, 100, 'failed']), []],
            'an old SCORM attempt opened again' => [$scorm([1, 20, 'passed'], [1, 100, 'page 2']), []],
            'H5P half done' => [$h5p([2, 100, null], 100), ['h5pactivity_attempts' => [1], 'xapi_states' => [0]]],
            'H5P failed' => [$h5p([2, 100, 1], 10), []],
        ];
    }

    public static function lesson_cases(): array {
        $lesson = fn($answer) => [
            'lesson_attempts' => [[10, ''], [100, $answer]], 'lesson_branch' => [],
            'lesson_timer' => [[11, 1], [101, 1]], 'lesson_grades' => [[12], [102]],
        ];
        $second = ['lesson_attempts' => [1], 'lesson_timer' => [1], 'lesson_grades' => [1]];
        return [
            'a lesson failed' => [$lesson(''), []],
            'a lesson passed' => [$lesson(''), $second, 102],
            'a lesson with an unmarked essay' => [$lesson(serialize((object) ['graded' => 0])), $second],
        ];
    }

    public static function assignment_cases(): array {
        $assignment = fn($submissions, $markings) => [
            'assign_submission' => $submissions, 'assign_grades' => $markings, 'assign_user_flags' => [['released']],
        ];
        $old = [0, 10, 'submitted'];
        return [
            'a draft over marked work' => [$assignment([[0, 110, 'draft']], [[0, 20, 100]]), ['assign_submission' => [0]]],
            'old work marked again' => [$assignment([$old], [[0, 20, 100]]), []],
            'only reopened' => [$assignment([$old, [1, 100, 'reopened']], [[0, 20, 20]]), []],
            'revised after feedback' => [
                $assignment([$old, [1, 120, 'draft']], [[0, 20, 20], [1, 110, 110]]),
                ['assign_submission' => [1], 'assign_grades' => [1], 'assign_user_flags' => [0]],
            ],
        ];
    }

    public function test_returning_marking_displaces_only_that_of_its_own_submission(): void {
        $archived = self::create_tables(['assign_grades' => [[2, 20, 20]]]);
        $tables = self::create_tables(['assign_grades' => [[0, 100, 100], [1, 110, 110]]]);

        $kept = kept_attempts::choose_for_undo($tables, $archived, -2);

        $this->assertSame([0], array_keys($kept->remove_from($tables)['assign_grades']));
        $this->assertSame([1 => 3], array_column($kept->list_renumbered()['assign_grades'], 'attemptnumber', 'id'));
    }

    private static function create_tables(array $tables): array {
        foreach ($tables as $table => $rows) {
            foreach ($rows as $id => $values) {
                $fixed = ['id' => $id, 'preview' => 0, 'timefinish' => 0];
                $tables[$table][$id] = array_combine(self::COLUMNS[$table], $values) + $fixed;
            }
        }
        return $tables;
    }
}
