<?php
// This file is part of the ESR Bridge plugin for Moodle.
//
// This plugin is free software: you can redistribute it and/or modify
// it under the terms of the GNU General Public License as published by
// the Free Software Foundation, either version 3 of the License, or
// (at your option) any later version.
//
// This plugin is distributed in the hope that it will be useful,
// but WITHOUT ANY WARRANTY; without even the implied warranty of
// MERCHANTABILITY or FITNESS FOR A PARTICULAR PURPOSE.  See the
// GNU General Public License for more details.
//
// You should have received a copy of the GNU General Public License
// along with this plugin.  If not, see <https://www.gnu.org/licenses/>.

namespace local_esrbridge;

/**
 * Turns archived work from a backup into work of this site.
 *
 * No id from the backup is used as it is: it could name someone else's row here.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class work_import {
    /** @var array Stand-ins for values that a unique index may hold already, as when the learner has done it again. */
    private const PLACEHOLDERS = ['userid' => -1, 'code' => '-'];

    /** @var array The new rows of the part that is being imported, by table and old id. */
    private array $rows = [];

    /**
     * Creates the import.
     *
     * @param work_mapping $mapping
     */
    public function __construct(
        /** @var work_mapping The ids that Moodle's restore has given. */
        private readonly work_mapping $mapping
    ) {
    }

    /**
     * Stores the quiz answers of a backup's content, and returns the rest as the content of an archive.
     *
     * @param array $content
     * @return array
     */
    public function import(array $content): array {
        $imported = [];
        foreach ($content as $part => $tables) {
            $imported[$this->mapping->find_part($part) ?? "detached-$part"] = $this->import_part($tables);
        }
        return $imported;
    }

    /**
     * Restores the files of all imported rows, as the copies that archived_files keeps.
     */
    public function import_files(): void {
        global $DB;
        $task = $this->mapping->get_task();
        $oldcontextid = $task->get_old_system_contextid();
        foreach (work::FILES as $table => $components) {
            foreach (array_keys($components) as $component) {
                $key = ['backupid' => $task->get_restoreid(), 'contextid' => $oldcontextid, 'component' => $component];
                foreach ($DB->get_fieldset('backup_files_temp', 'DISTINCT filearea', $key) as $area) {
                    if (work::has_area($table, $component, $area)) {
                        $this->mapping->add_related_files($component, $area, "local_esrbridge_$table", $oldcontextid);
                    }
                }
            }
        }
    }

    /**
     * Imports a part, and returns its tables without the answers.
     *
     * @param array $tables
     * @return array
     */
    private function import_part(array $tables): array {
        global $DB;
        $this->rows = [];
        foreach (array_keys(array_intersect_key(work_mapping::REFERENCES, $tables, $DB->get_tables())) as $table) {
            $this->rows[$table] = [];
            foreach ($tables[$table] as $oldid => $row) {
                $this->rows[$table][$oldid] = $newrow = self::create_row($table, $this->map_row($table, $row));
                if (isset(work::FILES[$table])) {
                    $oldcontextid = $this->mapping->get_task()->get_old_system_contextid();
                    $this->mapping->set_mapping("local_esrbridge_$table", $oldid, $newrow['id'], true, $oldcontextid);
                }
            }
        }
        foreach ($this->rows['question_attempts'] ?? [] as $answer) {
            $this->mapping->attach_answer($answer['id'], $answer['questionid']);
        }
        return array_map(fn($rows) => array_column($rows, null, 'id'), array_diff_key($this->rows, course_backup::ANSWER_TABLES));
    }

    /**
     * Returns a row with this site's ids, and 0 for what was not restored.
     *
     * @param string $table
     * @param array $row
     * @return array
     */
    private function map_row(string $table, array $row): array {
        global $CFG;
        foreach (work_mapping::REFERENCES[$table] + array_fill_keys(work_mapping::USER_COLUMNS, 'user') as $column => $name) {
            $oldid = (int) ($row[$column] ?? 0);
            if ($name === 'assign_mark' && !$oldid) {
                continue; // Moodle finds the overall feedback by its null.
            }
            if (isset(work_mapping::REFERENCES[$name])) {
                $row[$column] = $this->rows[$name][$oldid]['id'] ?? 0;
            } else if ($oldid > 0) {
                $row[$column] = $this->mapping->find_id($name, $oldid);
            }
        }
        if ($table === 'question_usages') {
            $row['contextid'] = $row['contextid'] ?: SYSCONTEXTID;
        } else if ($table === 'scorm_scoes_value') {
            require_once($CFG->dirroot . '/mod/scorm/locallib.php');
            $row['elementid'] = scorm_get_elementid($row['element']);
        }
        return $row;
    }

    /**
     * Returns a row with this release's columns, and an id that its table will not give out again. Only answers stay stored.
     *
     * @param string $table
     * @param array $row
     * @return array
     */
    private static function create_row(string $table, array $row): array {
        global $DB;
        if (isset(course_backup::ANSWER_TABLES[$table])) {
            return ['id' => $DB->insert_record($table, $row)] + $row;
        }
        $id = $DB->insert_record($table, self::PLACEHOLDERS + $row);
        $stored = (array) $DB->get_record($table, ['id' => $id]);
        $DB->delete_records($table, ['id' => $id]);
        return array_replace($stored, array_map('strval', array_intersect_key($row, self::PLACEHOLDERS, $stored)));
    }
}
