<?php

namespace local_esrbridge;

/**
 * Which archived rows can be put back, and which files belong to them.
 */
final class work_test extends \PHPUnit\Framework\TestCase {
    /**
     * @dataProvider upgrades
     */
    public function test_a_row_fits_its_table_after_an_upgrade(array $needsvalue, bool $expected): void {
        $columns = array_map(fn($needs) => (object) ['not_null' => $needs, 'has_default' => false], $needsvalue);

        $this->assertSame($expected, work::can_store(['id' => 1, 'marker' => 2], $columns));
    }

    public static function upgrades(): array {
        return [
            'no change' => [['id' => true, 'marker' => true], true],
            'a new column' => [['id' => true, 'marker' => true, 'tutor' => false], true],
            'a dropped column' => [['id' => true], true],
            'a new column that needs a value' => [['id' => true, 'marker' => true, 'tutor' => true], false],
            'a renamed column' => [['id' => true, 'tutor' => false], false],
        ];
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
