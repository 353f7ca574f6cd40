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
 * Writes a course's records and archives into its backup, as lines of JSON that each have a "record" or a "reset".
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class course_backup {
    /** @var string The file's path in a backup. */
    public const FILE = '/course/local_esrbridge.jsonl';

    /** @var array The tables of a quiz attempt's answers, each with the column that refers to the one before. */
    public const ANSWER_TABLES = [
        'question_usages' => 'id',
        'question_attempts' => 'questionusageid',
        'question_attempt_steps' => 'questionattemptid',
        'question_attempt_step_data' => 'attemptstepid',
    ];

    /**
     * Creates the writer.
     *
     * @param \backup_task $task
     */
    public function __construct(
        /** @var \backup_task The task that backs up the course. */
        private readonly \backup_task $task
    ) {
    }

    /**
     * Writes the file, unless the backup is to hold no personal data. Answers and files cannot be anonymised.
     */
    public function write(): void {
        global $DB;
        if (!$this->task->get_setting_value('users') || $this->task->get_setting_value('anonymize')) {
            return;
        }
        $courseid = $this->task->get_courseid();
        if ($this->task->get_setting_value('userscompletion')) {
            foreach ($DB->get_records(ledger::TABLE, ['courseid' => $courseid], 'id') as $record) {
                $this->annotate('user', $record->userid);
                $this->write_line(['record' => $record]);
            }
        }
        $settings = $this->list_settings();
        foreach ((new course_archives($courseid))->list_resets() as $reset) {
            $content = self::select_included(resets::read_content($reset), $settings, $this->task);
            foreach (archived_files::list_copies($content) as $file) {
                $this->annotate('file', $file->get_id());
            }
            $reset->content = array_map(self::add_details(...), $content);
            $this->annotate_users($reset);
            $this->write_line(['reset' => $reset, 'settings' => array_intersect_key($settings, $content)]);
        }
    }

    /**
     * Returns content without the parts whose user data a backup or restore leaves out.
     *
     * @param array $content
     * @param array $settings the name of the setting that decides, by part
     * @param \base_task $task
     * @return array
     */
    public static function select_included(array $content, array $settings, \base_task $task): array {
        $isoff = fn($name) => $task->setting_exists($name) && !$task->get_setting_value($name);
        return array_diff_key($content, array_filter(array_intersect_key($settings, $content), $isoff));
    }

    /**
     * Returns the name of the setting that includes user data, by part.
     *
     * @return string[]
     */
    private function list_settings(): array {
        global $DB;
        $settings = ['course' => 'userscompletion'];
        foreach (get_fast_modinfo($this->task->get_courseid(), -1)->get_cms() as $activity) {
            $name = "{$activity->modname}_{$activity->id}_userinfo";
            $settings["cm$activity->id"] = $name;
            $key = ['courseid' => $activity->course, 'itemmodule' => $activity->modname, 'iteminstance' => $activity->instance];
            foreach ($DB->get_fieldset('grade_items', 'id', $key) as $id) {
                $settings["item$id"] = $name;
            }
        }
        return $settings;
    }

    /**
     * Adds what a part's rows refer to outside the archive: quiz answers, and the names of SCORM elements.
     *
     * @param array $tables
     * @return array
     */
    private static function add_details(array $tables): array {
        global $DB;
        $ids = array_column($tables['quiz_attempts'] ?? [], 'uniqueid');
        foreach ($ids ? self::ANSWER_TABLES : [] as $table => $column) {
            $tables[$table] = array_map(get_object_vars(...), $DB->get_records_list($table, $column, $ids, 'id'));
            $ids = array_keys($tables[$table]);
        }
        if ($values = $tables['scorm_scoes_value'] ?? []) {
            $elements = $DB->get_records_list('scorm_element', 'id', array_column($values, 'elementid'));
            foreach ($values as $id => $value) {
                $tables['scorm_scoes_value'][$id]['element'] = $elements[$value['elementid']]->element;
            }
        }
        return $tables;
    }

    /**
     * Includes a reset's learner and markers, who may have left the course.
     *
     * @param \stdClass $reset
     */
    private function annotate_users(\stdClass $reset): void {
        $rows = array_merge(...array_values(work::list_rows($reset->content)));
        $userids = [$reset->userid];
        foreach (work_mapping::USER_COLUMNS as $column) {
            array_push($userids, ...array_column($rows, $column));
        }
        foreach (array_filter(array_unique($userids), fn($id) => $id > 0) as $id) {
            $this->annotate('user', $id);
        }
    }

    /**
     * Has Moodle include a user or a file.
     *
     * @param string $kind
     * @param int $id
     */
    private function annotate(string $kind, int $id): void {
        \backup_structure_dbops::insert_backup_ids_record($this->task->get_backupid(), $kind, $id);
    }

    /**
     * Appends a line.
     *
     * @param array $line
     */
    private function write_line(array $line): void {
        $text = json_encode($line, JSON_THROW_ON_ERROR) . "\n";
        if (!file_put_contents($this->task->get_basepath() . self::FILE, $text, FILE_APPEND)) {
            throw new \moodle_exception('cannotwritefile', 'error', '', self::FILE);
        }
    }
}
