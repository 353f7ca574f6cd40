<?php

namespace local_esrbridge;

/**
 * Which differences in a site's tables keep a reset from rewriting them.
 */
final class known_columns_test extends \PHPUnit\Framework\TestCase {
    private const FLAGS = ['id', 'userid', 'assignment', 'locked', 'mailed', 'extensionduedate', 'workflowstate'];

    private const COMMENTS = ['id', 'assignment', 'grade', 'commenttext', 'commentformat'];

    /**
     * @dataProvider cases
     */
    public function test_differences(string $table, ?array $columns, array $expected): void {
        $known = new known_columns(array_filter([$table => $columns, 'quiz_grades' => ['id', 'odd']]));
        $this->assertSame($expected, $known->find_in_tables([$table, $table]));
    }

    public static function cases(): array {
        $flags = 'assign_user_flags';
        return [
            'before a column was dropped' => [$flags, [...self::FLAGS, 'allocatedmarker'], []],
            'after it was dropped' => [$flags, self::FLAGS, []],
            'before a column was added' => ['assignfeedback_comments', self::COMMENTS, []],
            'after it was added' => ['assignfeedback_comments', [...self::COMMENTS, 'mark'], []],
            'a new column' => [$flags, [...self::FLAGS, 'tutor'], ["$flags.tutor"]],
            "another table's column" => [$flags, [...self::FLAGS, 'mark'], ["$flags.mark"]],
            'a renamed column' => [$flags, str_replace('userid', 'student', self::FLAGS), ["$flags.student", "$flags.userid"]],
            'a missing table' => [$flags, null, [$flags]],
            'an uninstalled sub-plugin' => ['assignfeedback_comments', null, []],
            'a release without multiple markers' => ['assign_mark', null, []],
            "a table in a later plugin's archive" => ['assign_tutor', ['id'], ['assign_tutor']],
        ];
    }

    public function test_every_table_of_an_activity_is_known(): void {
        $this->assertSame([], array_diff_key(array_merge(...array_values(work::TABLES)), known_columns::COLUMNS));
    }

    /**
     * @dataProvider areas
     */
    public function test_a_file_area_belongs_to_one_table(string $component, string $area, string $expected): void {
        $tables = array_keys(array_filter(work::FILES, fn($areas) => isset($areas[$component])));
        $owners = array_filter($tables, fn($table) => work::has_area($table, $component, $area));
        $this->assertSame([$expected], array_values($owners));
    }

    public static function areas(): array {
        return [
            ['assignfeedback_editpdf', 'download', 'assign_grades'],
            ['assignfeedback_editpdf', 'download_marker', 'assign_mark'],
            ['assignfeedback_editpdf', 'importhtml', 'assign_submission'],
            ['assignfeedback_file', 'feedback_files', 'assign_grades'],
            ['assignfeedback_file', 'feedback_marker', 'assign_mark'],
            ['assignsubmission_file', 'submission_files', 'assign_submission'],
        ];
    }
}
